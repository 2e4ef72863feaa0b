// Reads one JSON case per line, and writes what Kafka's classes make of it to the file args[0]: {"value": ...} or {"refused": "why"}.
// probe_main.cc does the same with Braid's parsers.
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.InputStreamReader;
import java.io.PrintWriter;
import java.lang.reflect.Method;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import javax.security.auth.login.Configuration;
import javax.security.auth.x500.X500Principal;
import kafka.docker.KafkaDockerWrapper$;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.config.AbstractConfig;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.types.Password;
import org.apache.kafka.common.network.ChannelBuilders;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.security.JaasContext;
import org.apache.kafka.common.security.kerberos.KerberosName;
import org.apache.kafka.common.security.kerberos.KerberosShortNamer;
import org.apache.kafka.common.security.plain.PlainLoginModule;
import org.apache.kafka.common.security.scram.ScramLoginModule;
import org.apache.kafka.common.security.ssl.SslPrincipalMapper;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.server.metrics.ClientMetricsConfigs;
import scala.jdk.javaapi.CollectionConverters;

public class KafkaProbe {
    static final ObjectMapper JSON = new ObjectMapper();

    public static void main(String[] args) throws Exception {
        try (var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
             var out = new PrintWriter(args[0], StandardCharsets.UTF_8)) {
            for (String line; (line = in.readLine()) != null; ) {
                Map<String, Object> answer;
                try {
                    answer = Map.of("value", answer(JSON.readTree(line)));
                } catch (ReflectiveOperationException broken) {
                    throw broken;
                } catch (Exception refusal) {
                    answer = Map.of("refused", refusal.toString());
                }
                out.println(JSON.writeValueAsString(answer));
            }
        }
    }

    static Object answer(JsonNode given) throws Exception {
        return switch (given.get("kind").asText()) {
            case "properties" -> {
                Properties all = Utils.loadProps(given.get("file").asText());
                all.remove("");  // sets nothing
                yield all;
            }
            case "setting" -> text(listenerConfig(given).get(given.get("key").asText()));
            case "login" -> login(given);
            case "rules" -> names(given, SslPrincipalMapper.fromRules(given.get("rules").asText())::getName);
            case "kerberos_rules" -> {
                var items = (List<?>) ConfigDef.parseType("rules", given.get("rules").asText(), ConfigDef.Type.LIST);
                var namer = KerberosShortNamer.fromUnparsedRules(given.get("realm").asText(), items.stream().map(String::valueOf).toList());
                yield names(given, principal -> namer.shortName(KerberosName.parse(principal)));
            }
            case "client_match" -> !ClientMetricsConfigs.parseMatchingPatterns(List.of("client_id=" + given.get("pattern").asText())).isEmpty();
            case "subscription" -> {
                var pattern = com.google.re2j.Pattern.compile(given.get("pattern").asText());
                yield List.of(JSON.convertValue(given.get("topics"), String[].class)).stream().filter(pattern::matches).sorted().toList();
            }
            case "subject" -> {
                byte[] der = new byte[given.get("der").size()];
                for (int i = 0; i < der.length; i++) der[i] = (byte) given.get("der").get(i).asInt();
                yield new X500Principal(der).getName();
            }
            default -> throw new AssertionError(given);
        };
    }

    static String text(Object value) {
        if (value instanceof List<?> items) return String.join(",", items.stream().map(String::valueOf).toList());
        return value instanceof Password secret ? secret.value() : value == null ? "" : value.toString();
    }

    static Map<String, String> strings(JsonNode object) {
        Map<String, String> all = new HashMap<>();
        object.fieldNames().forEachRemaining(name -> all.put(name, object.get(name).asText()));
        return all;
    }

    /** The settings as a listener sees them, after the container image has appended the variables to the properties file. */
    @SuppressWarnings("unchecked")
    static Map<String, Object> listenerConfig(JsonNode given) throws Exception {
        Properties all = new Properties();
        all.putAll(Map.of("process.roles", "broker", "node.id", "1", "controller.listener.names", "CONTROLLER", "controller.quorum.voters", "2@localhost:1"));
        all.putAll(strings(given.get("settings")));
        var variables = scala.collection.immutable.Map$.MODULE$.from(CollectionConverters.asScala(strings(given.get("variables"))));
        String lines = KafkaDockerWrapper$.MODULE$.getServerConfigsFromEnv(variables).mkString("\n");
        all.load(new ByteArrayInputStream(lines.getBytes(StandardCharsets.UTF_8)));
        Method select = ChannelBuilders.class.getDeclaredMethod("channelBuilderConfigs", AbstractConfig.class, ListenerName.class);
        select.setAccessible(true);
        try {
            return (Map<String, Object>) select.invoke(null, KafkaConfig.fromProps(all, false), ListenerName.normalised(given.get("listener").asText()));
        } catch (java.lang.reflect.InvocationTargetException wrapped) {
            throw new IllegalArgumentException(wrapped.getCause());
        }
    }

    static Map<String, String> login(JsonNode given) throws Exception {
        Properties saved = (Properties) System.getProperties().clone();
        try {
            // kafka-run-class.sh expands $KAFKA_OPTS without quotes.
            for (String option : given.get("variables").path("KAFKA_OPTS").asText().split("[ \t\n]+")) {
                if (!option.startsWith("-D")) continue;
                String[] parts = option.substring(2).split("=", 2);
                System.setProperty(parts[0], parts.length == 2 ? parts[1] : "");
            }
            Configuration.setConfiguration(null);
            String mechanism = given.get("mechanism").asText();
            String module = (mechanism.equals("PLAIN") ? PlainLoginModule.class : ScramLoginModule.class).getName();
            var entries = JaasContext.loadServerContext(ListenerName.normalised(given.get("listener").asText()), mechanism, listenerConfig(given))
                .configurationEntries();
            Map<String, String> options = new HashMap<>();
            for (var entry : entries)
                for (String name : entry.getOptions().keySet()) options.compute(name, (key, old) -> JaasContext.configEntryOption(entries, key, module));
            options.remove(null);  // Kafka's name for an option that is a number or a symbol
            return options;
        } finally {
            System.setProperties(saved);
        }
    }

    interface Mapper {
        String getName(String subject) throws Exception;
    }

    static List<String> names(JsonNode given, Mapper mapper) {
        List<String> names = new ArrayList<>();
        for (JsonNode subject : given.get("subjects")) {
            try {
                names.add(mapper.getName(subject.asText()));
            } catch (Exception rejected) {
                names.add(null);
            }
        }
        return names;
    }
}
