package clients;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/**
 * A group of Java consumers that reads the records of go/franzsite from the start, with otherwise default settings. Its arguments are
 * SERVERS GROUP MEMBERS TOPIC..., and go/franzsite/reader.go describes its input, its output and its checks.
 */
public final class SiteGroup {
    private static final int PRODUCERS = 4;
    private static final int RECORD_BYTES = 1024;
    private static final Duration POLL = Duration.ofMillis(100);

    private final AtomicLong records = new AtomicLong();
    private final AtomicLong backlogRecords = new AtomicLong();
    private final AtomicLong checksum = new AtomicLong();
    private volatile long backlogEndNanos; // 0 until the members may read
    private volatile boolean hasEnded;

    private static final class Position {
        long offset;
        final long[] dueNanos = new long[PRODUCERS];
    }

    private final class Member extends Thread implements ConsumerRebalanceListener {
        private final KafkaConsumer<byte[], byte[]> consumer;
        private final Map<TopicPartition, Position> positions = new HashMap<>();
        private volatile int partitions;

        Member(String servers, String group, List<String> topics) {
            Map<String, Object> settings = Map.of("bootstrap.servers", servers, "group.id", group, "auto.offset.reset", "earliest");
            consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
            consumer.subscribe(topics, this);
        }

        @Override
        public void onPartitionsRevoked(Collection<TopicPartition> revoked) {
            partitions = 0;
        }

        @Override
        public void onPartitionsAssigned(Collection<TopicPartition> assigned) {
            require(backlogEndNanos == 0 || hasEnded, "the group was rebalanced during the measurement");
            consumer.pause(assigned);
            partitions = consumer.assignment().size();
        }

        @Override
        public void run() {
            while (backlogEndNanos == 0 && !hasEnded) {
                consumer.poll(POLL).forEach(this::check);
            }
            consumer.resume(consumer.assignment());
            while (!hasEnded) {
                consumer.poll(POLL).forEach(this::check);
            }
            consumer.close();
        }

        private void check(ConsumerRecord<byte[], byte[]> record) {
            Position position = positions.computeIfAbsent(new TopicPartition(record.topic(), record.partition()), key -> new Position());
            long number = Long.parseLong(new String(record.key(), StandardCharsets.UTF_8));
            ByteBuffer value = ByteBuffer.wrap(record.value());
            require(value.remaining() == RECORD_BYTES, record, "has the wrong size");
            long due = value.getLong();
            while (value.hasRemaining()) {
                require(value.getLong() == number, record, "has the wrong content");
            }
            int producer = (int) (number % PRODUCERS);
            require(record.offset() == position.offset && due > position.dueNanos[producer], record, "is out of order");
            position.offset++;
            position.dueNanos[producer] = due;
            checksum.addAndGet(due * (number + 1));
            records.incrementAndGet();
            if (due < backlogEndNanos) {
                backlogRecords.incrementAndGet();
            }
        }
    }

    public static void main(String[] arguments) throws InterruptedException {
        Thread.setDefaultUncaughtExceptionHandler((thread, failure) -> {
            failure.printStackTrace();
            System.err.println(failure);
            System.exit(1);
        });
        new SiteGroup().run(arguments[0], arguments[1], Integer.parseInt(arguments[2]), List.of(arguments).subList(3, arguments.length));
    }

    private void run(String servers, String group, int count, List<String> topics) throws InterruptedException {
        List<Member> members = new ArrayList<>();
        while (members.size() < count) {
            members.add(new Member(servers, group, topics));
        }
        members.forEach(Member::start);
        CompletableFuture<Void> input = CompletableFuture.runAsync(this::readInput);
        for (String reported = ""; !input.isDone(); TimeUnit.MILLISECONDS.sleep(POLL.toMillis())) {
            long ready = members.stream().filter(member -> member.partitions > 0).count();
            String status = "status " + ready + " " + backlogRecords + " " + records;
            if (!status.equals(reported)) {
                System.err.println(status);
                reported = status;
            }
        }
        input.join();
        hasEnded = true;
        for (Member member : members) {
            member.join();
        }
        System.out.println("{\"records\": " + records + ", \"checksum\": " + Long.toUnsignedString(checksum.get()) + "}");
    }

    private void readInput() {
        try (BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))) {
            input.lines().forEach(line -> backlogEndNanos = Long.parseLong(line));
        } catch (IOException failure) {
            throw new IllegalStateException("cannot read standard input", failure);
        }
    }

    private static void require(boolean condition, ConsumerRecord<?, ?> record, String problem) {
        if (!condition) {
            throw new IllegalStateException("offset " + record.offset() + " of " + record.topic() + "-" + record.partition() + " " + problem);
        }
    }

    private static void require(boolean condition, String problem) {
        if (!condition) {
            throw new IllegalStateException(problem);
        }
    }
}
