import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The Java probe of mechanisms_test.py. */
public final class Probe {
  private static final String SECURITY = "org.apache.kafka.common.security.";

  public static void main(String[] arguments) throws Exception {
    for (JsonNode given : new ObjectMapper().readTree(System.in)) {
      try {
        System.out.println("result: " + probe(given));
      } catch (ExecutionException | KafkaException error) {
        System.out.println("result: error: " + error + ": " + error.getCause());
      }
    }
  }

  private static String probe(JsonNode given) throws ExecutionException, InterruptedException {
    String topic = given.get("topic").asText();
    try (var producer = new KafkaProducer<>(settings(given), new StringSerializer(), new StringSerializer())) {
      for (int i = 0; i <= 10 * given.get("seconds").asInt(); i++) {
        producer.send(new ProducerRecord<>(topic, topic)).get();
        Thread.sleep(100);
      }
    }
    try (var consumer = new KafkaConsumer<>(settings(given), new StringDeserializer(), new StringDeserializer())) {
      consumer.assign(List.of(new TopicPartition(topic, 0)));
      consumer.seekToBeginning(List.of());
      return consumer.poll(Duration.ofSeconds(60)).iterator().next().value();
    }
  }

  private static Map<String, Object> settings(JsonNode given) {
    Map<String, Object> settings = new HashMap<>();
    settings.put("bootstrap.servers", given.get("address").asText());
    settings.put("security.protocol", given.get("protocol").asText());
    settings.put("ssl.truststore.type", "PEM");
    settings.put("ssl.truststore.location", given.get("authority").asText());
    if (!given.get("store").asText().isEmpty()) {
      settings.put("ssl.keystore.type", "PEM");
      settings.put("ssl.keystore.location", given.get("store").asText());
    }
    String mechanism = given.get("mechanism").asText();
    if (mechanism.isEmpty()) return settings;
    settings.put("sasl.mechanism", mechanism);
    if (mechanism.equals("OAUTHBEARER")) {
      System.setProperty("org.apache.kafka.sasl.oauthbearer.allowed.urls", given.get("secret_url").asText());
      settings.put("sasl.oauthbearer.token.endpoint.url", given.get("secret_url").asText());
      settings.put("sasl.login.callback.handler.class", SECURITY + "oauthbearer.OAuthBearerLoginCallbackHandler");
      settings.put("sasl.jaas.config", SECURITY + "oauthbearer.OAuthBearerLoginModule required;");
    } else if (mechanism.equals("GSSAPI")) {
      settings.put("sasl.kerberos.service.name", "kafka");
      settings.put("sasl.jaas.config", "com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true principal=%s keyTab=%s;"
          .formatted(given.get("user"), given.get("secret")));
    } else {
      String module = SECURITY + (mechanism.equals("PLAIN") ? "plain.PlainLoginModule" : "scram.ScramLoginModule");
      String token = given.has("is_token") ? " tokenauth=true" : "";
      settings.put("sasl.jaas.config", "%s required username=%s password=%s%s;".formatted(module, given.get("user"), given.get("secret"), token));
    }
    return settings;
  }
}
