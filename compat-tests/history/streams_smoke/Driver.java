import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.apache.kafka.streams.tests.SmokeTestDriver;

/** Writes the input of Streams' smoke test to the brokers in the first argument. Verifies the output once the file in the second exists. */
public final class Driver {
    private static final int KEYS = 20;
    private static final int RECORDS_PER_KEY = 1000;

    public static void main(String[] arguments) throws InterruptedException {
        var inputs = SmokeTestDriver.generate(arguments[0], KEYS, RECORDS_PER_KEY, Duration.ofSeconds(90));
        while (!Files.exists(Path.of(arguments[1]))) {
            Thread.sleep(500);
        }
        // Kafka's check reads the end of a log before its stable offset, and gives up if the application commits in between.
        while (SmokeTestDriver.verify(arguments[0], inputs, RECORDS_PER_KEY, true).result().contains("is larger than topic endOffset")) {
            Thread.sleep(1000);
        }
    }
}
