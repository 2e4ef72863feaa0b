import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * The groups "classic", "consumer" and "share" read one topic until standard input ends. Each appends the values to the file of its name and then
 * commits. Arguments: broker, topic, directory, auto.offset.reset.
 */
public class SiteConsumers {
    private static final Duration POLL = Duration.ofMillis(200);
    private static volatile boolean stopping;

    public static void main(String[] arguments) throws IOException {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        for (String protocol : List.of("classic", "consumer")) new Thread(() -> consume(arguments, protocol)).start();
        new Thread(() -> share(arguments)).start();
        System.in.readAllBytes();
        stopping = true;
    }

    private static Map<String, Object> settings(String broker, String group) {
        return new HashMap<>(Map.of("bootstrap.servers", broker, "group.id", group));
    }

    private static void consume(String[] arguments, String protocol) {
        Map<String, Object> settings = settings(arguments[0], protocol);
        settings.putAll(Map.of("group.protocol", protocol, "enable.auto.commit", false, "auto.offset.reset", arguments[3]));
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(arguments[1]));
            while (!stopping) {
                if (process(consumer.poll(POLL), Path.of(arguments[2], protocol))) consumer.commitSync();
            }
        }
    }

    private static void share(String[] arguments) {
        try (var consumer = new KafkaShareConsumer<>(settings(arguments[0], "share"), new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(arguments[1]));
            while (!stopping) {
                if (process(consumer.poll(POLL), Path.of(arguments[2], "share"))) consumer.commitSync();
            }
        }
    }

    private static boolean process(ConsumerRecords<String, String> records, Path file) {
        StringBuilder lines = new StringBuilder();
        for (ConsumerRecord<String, String> record : records) lines.append(record.value()).append('\n');
        try {
            Files.writeString(file, lines, StandardOpenOption.CREATE, StandardOpenOption.APPEND);
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
        return !records.isEmpty();
    }
}
