import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.state.Stores;

/** Counts keys in an in-memory store, waits until its changelog is compacted, and continues in a new instance. */
public final class RestoreCounts {
    private static final int KEYS = 10;

    /** Arguments: the bootstrap server and a state directory. Prints the final counts. */
    public static void main(String[] arguments) throws InterruptedException {
        Map<String, Object> client = Map.of("bootstrap.servers", arguments[0]);
        count(client, arguments[1] + "/first", 100);
        while (changelogRecords(client) > KEYS) {
            Thread.sleep(200);
        }
        System.out.println(count(client, arguments[1] + "/second", 1).values());
    }

    private static Map<String, Long> count(Map<String, Object> client, String stateDirectory, int perKey) throws InterruptedException {
        try (var producer = new KafkaProducer<>(client, new StringSerializer(), new StringSerializer())) {
            for (int i = 0; i < KEYS * perKey; i++) {
                producer.send(new ProducerRecord<>("input", "key" + i % KEYS, "value"));
            }
        }
        var counts = new ConcurrentHashMap<String, Long>();
        var pending = new CountDownLatch(KEYS * perKey);
        var store = Materialized.<String, Long>as(Stores.inMemoryKeyValueStore("counts"))
                .withCachingDisabled()
                .withLoggingEnabled(Map.of("segment.ms", "100", "min.cleanable.dirty.ratio", "0"));
        var builder = new StreamsBuilder();
        builder.stream("input", Consumed.with(Serdes.String(), Serdes.String())).groupByKey().count(store).toStream().foreach((key, count) -> {
            counts.put(key, count);
            pending.countDown();
        });
        var settings = new Properties();
        settings.putAll(client);
        settings.putAll(Map.of("application.id", "app", "state.dir", stateDirectory, "session.timeout.ms", "10000"));
        try (var streams = new KafkaStreams(builder.build(), settings)) {
            streams.start();
            pending.await();
        }
        return new TreeMap<>(counts);
    }

    private static int changelogRecords(Map<String, Object> client) {
        var changelog = new TopicPartition("app-counts-changelog", 0);
        try (var consumer = new KafkaConsumer<>(client, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(List.of(changelog));
            consumer.seekToBeginning(List.of(changelog));
            long end = consumer.endOffsets(List.of(changelog)).get(changelog);
            int records = 0;
            while (consumer.position(changelog) < end) {
                records += consumer.poll(Duration.ofMillis(200)).count();
            }
            return records;
        }
    }
}
