package clients;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * One Java producer with default settings, for {@code ./dev bench site}. Its arguments (SERVERS RECORDS_PER_SECOND TOPIC...), the phases on
 * standard input and the output are those of go/franzsite, without the checksum. A failed write ends the program with exit code 1.
 */
public final class Site {
    private static final byte[] VALUE = new byte[1024];

    private record Sample(long dueNanos, long latencyNanos) {}

    private record Phase(String name, long endNanos) {}

    private final List<Sample> samples = Collections.synchronizedList(new ArrayList<>());
    private final KafkaProducer<byte[], byte[]> producer;

    private Site(String servers) {
        producer = new KafkaProducer<>(Map.of("bootstrap.servers", servers), new ByteArraySerializer(), new ByteArraySerializer());
    }

    public static void main(String[] arguments) {
        Site site = new Site(arguments[0]);
        long rate = Long.parseLong(arguments[1]);
        List<String> topics = List.of(arguments).subList(2, arguments.length);
        for (String topic : topics) { // The schedule starts once the producer has its metadata and its id.
            site.send(topic, -1, System.nanoTime());
        }
        site.producer.flush();
        System.err.println("the first record is acknowledged");

        CompletableFuture<List<Phase>> phases = CompletableFuture.supplyAsync(Site::readPhases);
        Random random = new Random(0);
        long began = System.nanoTime();
        for (long number = 0; !phases.isDone(); number++) {
            long due = began + number * 1_000_000_000L / rate;
            while (due - System.nanoTime() > 0) {
                LockSupport.parkNanos(due - System.nanoTime());
            }
            site.send(topics.get(random.nextInt(topics.size())), number, due);
        }
        site.producer.close();
        System.out.println(site.report(began, phases.join()));
    }

    private static List<Phase> readPhases() {
        return new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8)).lines().map(name -> new Phase(name, System.nanoTime())).toList();
    }

    private void send(String topic, long key, long dueNanos) {
        producer.send(new ProducerRecord<>(topic, Long.toString(key).getBytes(StandardCharsets.UTF_8), VALUE), (metadata, failure) -> {
            if (failure != null) {
                System.err.println("cannot write to " + topic + ": " + failure);
                System.exit(1);
            }
            samples.add(new Sample(dueNanos, System.nanoTime() - dueNanos));
        });
    }

    private ObjectNode report(long beganNanos, List<Phase> phases) {
        ObjectNode report = Driver.JSON.createObjectNode().put("records", samples.size());
        ObjectNode latencies = report.putObject("latency_ms");
        for (int index = 0; index < phases.size(); index++) {
            long begin = index == 0 ? beganNanos : phases.get(index - 1).endNanos();
            long end = phases.get(index).endNanos();
            long[] sorted = samples.stream().filter(each -> begin <= each.dueNanos() && each.dueNanos() < end).mapToLong(Sample::latencyNanos).sorted().toArray();
            ObjectNode percentiles = latencies.putObject(phases.get(index).name());
            if (sorted.length > 0) {
                percentiles.put("p50", sorted[sorted.length / 2] / 1e6).put("p99", sorted[(int) (sorted.length * 99L / 100)] / 1e6);
            }
        }
        return report;
    }
}
