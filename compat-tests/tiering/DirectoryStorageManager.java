import java.io.*;
import java.nio.file.*;
import java.util.*;
import org.apache.kafka.server.log.remote.storage.*;

/** The least that Apache Kafka needs to tier a topic: its segments and indexes are copied to rsm.config.directory. */
public class DirectoryStorageManager implements RemoteStorageManager {
    private Path directory;

    private Path path(RemoteLogSegmentMetadata segment, Object kind) {
        return directory.resolve(segment.remoteLogSegmentId().id() + "." + kind);
    }

    public void configure(Map<String, ?> configs) {
        directory = Path.of(configs.get("directory").toString());
    }

    public Optional<RemoteLogSegmentMetadata.CustomMetadata> copyLogSegmentData(RemoteLogSegmentMetadata segment, LogSegmentData data)
            throws RemoteStorageException {
        try {
            Files.copy(data.logSegment(), path(segment, "log"));
            Files.copy(data.offsetIndex(), path(segment, IndexType.OFFSET));
            Files.copy(data.timeIndex(), path(segment, IndexType.TIMESTAMP));
            return Optional.empty();
        } catch (IOException error) {
            throw new RemoteStorageException(error);
        }
    }

    private InputStream open(Path file, int position) throws RemoteStorageException {
        try {
            InputStream stream = Files.newInputStream(file);
            stream.skipNBytes(position);
            return stream;
        } catch (IOException error) {
            throw new RemoteResourceNotFoundException(error);
        }
    }

    public InputStream fetchLogSegment(RemoteLogSegmentMetadata segment, int start) throws RemoteStorageException {
        return open(path(segment, "log"), start);
    }

    public InputStream fetchLogSegment(RemoteLogSegmentMetadata segment, int start, int end) throws RemoteStorageException {
        return open(path(segment, "log"), start);
    }

    public InputStream fetchIndex(RemoteLogSegmentMetadata segment, IndexType type) throws RemoteStorageException {
        return open(path(segment, type), 0);
    }

    public void deleteLogSegmentData(RemoteLogSegmentMetadata segment) {
        path(segment, "log").toFile().delete();
    }

    public void close() {}
}
