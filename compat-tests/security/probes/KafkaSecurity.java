import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import javax.net.ssl.SSLServerSocket;
import javax.net.ssl.SSLSocket;
import javax.security.auth.login.AppConfigurationEntry;
import javax.security.sasl.SaslException;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler;
import org.apache.kafka.common.security.oauthbearer.internals.OAuthBearerSaslServer;
import org.apache.kafka.common.security.ssl.DefaultSslEngineFactory;
import org.apache.kafka.common.security.ssl.SslPrincipalMapper;

/** Answers one JSON request per line with Kafka's TLS and OAuth classes, or with keytool. See kafka_differential_test.py. */
public class KafkaSecurity {
    private static final ObjectMapper JSON = new ObjectMapper();

    public static void main(String[] arguments) throws Exception {
        PrintStream responses = new PrintStream(System.out, true, StandardCharsets.UTF_8);
        System.setOut(System.err);
        BufferedReader requests = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = requests.readLine(); line != null; line = requests.readLine()) {
            Object response;
            try {
                response = respond(JSON.readTree(line));
            } catch (KafkaException refusal) {
                response = Map.of("refused", refusal + ": " + refusal.getCause());
            }
            responses.println(JSON.writeValueAsString(response));
        }
        System.exit(0);
    }

    private static Object respond(JsonNode request) throws Exception {
        if (request.has("keytool")) return keytool(JSON.treeToValue(request.get("keytool"), String[].class), strings(request.get("properties")));
        Map<String, Object> configs = new ConfigDef().withClientSslSupport().withClientSaslSupport().parse(strings(request.get("settings")));
        if (request.has("tokens")) return Map.of("principals", logIn(configs, strings(request.get("options")), request.get("tokens")));
        return Map.of("port", listen(configs));
    }

    private static Map<String, String> strings(JsonNode object) {
        Map<String, String> map = new HashMap<>();
        object.properties().forEach(entry -> map.put(entry.getKey(), entry.getValue().asText()));
        return map;
    }

    private static Object keytool(String[] arguments, Map<String, String> properties) throws Exception {
        properties.forEach(System::setProperty);
        Class.forName("sun.security.tools.keytool.Main").getMethod("main", String[].class).invoke(null, (Object) arguments);
        properties.keySet().forEach(System::clearProperty);
        return Map.of();
    }

    /** Each client that completes the handshake with a certificate is sent its principal. */
    private static int listen(Map<String, Object> configs) throws IOException {
        DefaultSslEngineFactory factory = new DefaultSslEngineFactory();
        factory.configure(configs);
        SSLServerSocket server = (SSLServerSocket) factory.sslContext().getServerSocketFactory().createServerSocket(0, 8, InetAddress.getLoopbackAddress());
        server.setNeedClientAuth(true);
        new Thread(() -> {
            while (true) {
                try (SSLSocket client = (SSLSocket) server.accept()) {
                    client.setTcpNoDelay(true);
                    client.startHandshake();
                    String name = SslPrincipalMapper.fromRules("DEFAULT").getName(client.getSession().getPeerPrincipal().getName());
                    client.getOutputStream().write(("User:" + name).getBytes(StandardCharsets.UTF_8));
                } catch (IOException | RuntimeException rejection) {
                    System.err.println("rejected a client: " + rejection);
                }
            }
        }).start();
        return server.getLocalPort();
    }

    /** The principal of each token, or null. */
    private static List<String> logIn(Map<String, Object> configs, Map<String, String> options, JsonNode tokens) throws SaslException {
        System.setProperty("org.apache.kafka.sasl.oauthbearer.allowed.urls", (String) configs.get("sasl.oauthbearer.jwks.endpoint.url"));
        OAuthBearerValidatorCallbackHandler handler = new OAuthBearerValidatorCallbackHandler();
        handler.configure(configs, "OAUTHBEARER", List.of(new AppConfigurationEntry("module", AppConfigurationEntry.LoginModuleControlFlag.REQUIRED, options)));
        List<String> principals = new ArrayList<>();
        for (JsonNode token : tokens) {
            OAuthBearerSaslServer server = new OAuthBearerSaslServer(handler);
            try {
                server.evaluateResponse(("n,,\1auth=Bearer " + token.asText() + "\1\1").getBytes(StandardCharsets.UTF_8));
            } catch (SaslException | KafkaException rejection) {
                System.err.println("rejected a token: " + rejection);
            }
            principals.add(server.isComplete() ? "User:" + server.getAuthorizationID() : null);
        }
        handler.close();
        return principals;
    }
}
