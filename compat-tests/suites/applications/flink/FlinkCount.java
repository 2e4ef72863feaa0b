import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.connector.kafka.source.enumerator.initializer.OffsetsInitializer;
import org.apache.flink.core.execution.JobClient;
import org.apache.flink.core.execution.SavepointFormatType;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/**
 * Emits the running count of its input through an exactly-once sink, on an embedded MiniCluster. It restores the newest checkpoint of an
 * earlier process; otherwise it would count from 1 again. When the file "stop" appears in the working directory, it stops with a savepoint,
 * which the next process restores instead. Arguments: broker, input, output, working directory.
 */
public class FlinkCount {
    public static void main(String[] arguments) throws Exception {
        String broker = arguments[0], input = arguments[1], output = arguments[2];
        KafkaSource<String> source = KafkaSource.<String>builder()
            .setBootstrapServers(broker)
            .setTopics(input)
            .setGroupId(input)
            .setStartingOffsets(OffsetsInitializer.earliest())
            .setValueOnlyDeserializer(new SimpleStringSchema())
            .build();
        KafkaSink<String> sink = KafkaSink.<String>builder()
            .setBootstrapServers(broker)
            .setRecordSerializer(KafkaRecordSerializationSchema.builder().setTopic(output).setValueSerializationSchema(new SimpleStringSchema()).build())
            .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
            .setTransactionalIdPrefix(output)
            .setProperty("transaction.timeout.ms", "900000")  // Flink's default exceeds the brokers' transaction.max.timeout.ms
            .build();

        StreamExecutionEnvironment job = StreamExecutionEnvironment.createLocalEnvironment(1, settings(Path.of(arguments[3])));
        job.fromSource(source, WatermarkStrategy.noWatermarks(), "input").uid("input")
            .map(value -> 1L)
            .keyBy(one -> "all")
            .reduce((count, one) -> count + one).uid("count")
            .map(count -> Long.toString(count))
            .sinkTo(sink).uid("output");
        JobClient running = job.executeAsync();
        var result = running.getJobExecutionResult();
        while (!result.isDone() && !Files.exists(Path.of(arguments[3], "stop"))) Thread.sleep(200);
        if (!result.isDone()) running.stopWithSavepoint(false, Path.of(arguments[3], "savepoints").toUri().toString(), SavepointFormatType.CANONICAL).get();
        result.get();
    }

    private static Configuration settings(Path directory) throws IOException {
        Configuration settings = new Configuration();
        for (String key : List.of("jobmanager.bind-host", "jobmanager.rpc.address", "taskmanager.bind-host", "taskmanager.host", "rest.bind-address",
                                  "rest.address")) {
            settings.setString(key, "127.0.0.1");
        }
        Path checkpoints = Files.createDirectories(directory.resolve("checkpoints"));
        settings.setString("execution.checkpointing.dir", checkpoints.toUri().toString());
        settings.setString("execution.checkpointing.interval", "3 s");  // a kill is likely to interrupt a transaction
        settings.setString("execution.checkpointing.externalized-checkpoint-retention", "RETAIN_ON_CANCELLATION");
        Optional<Path> newest = newestCheckpoint(checkpoints);
        savepoint(directory).or(() -> newest).ifPresent(checkpoint -> {
            System.out.println("restoring " + checkpoint);
            settings.setString("execution.state-recovery.path", checkpoint.toUri().toString());
        });
        return settings;
    }

    private static Optional<Path> savepoint(Path directory) throws IOException {
        try (Stream<Path> savepoints = Files.list(Files.createDirectories(directory.resolve("savepoints")))) {
            return savepoints.findAny();
        }
    }

    /** A complete checkpoint has the file JOB/chk-NUMBER/_metadata. The numbers continue after a restore. */
    private static Optional<Path> newestCheckpoint(Path checkpoints) throws IOException {
        try (Stream<Path> files = Files.walk(checkpoints)) {
            return files.filter(file -> file.endsWith("_metadata"))
                .map(Path::getParent)
                .max(Comparator.comparingLong(checkpoint -> Long.parseLong(checkpoint.getFileName().toString().substring("chk-".length()))));
        }
    }
}
