// Logins of the Java client, as tests/sasl/test_clients.py describes them.
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Properties;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.SaslAuthenticationException;
import org.apache.kafka.common.serialization.StringSerializer;

public class Logins {
  static final String SECURITY = "org.apache.kafka.common.security.";

  static Properties settings(String[] given) throws Exception {
    String mechanism = given[2];
    Properties settings = new Properties();
    settings.put("bootstrap.servers", given[0]);
    settings.put("security.protocol", given[1]);
    settings.put("ssl.truststore.type", "PEM");
    settings.put("ssl.truststore.location", given[5]);
    if (mechanism.isEmpty()) {
      settings.put("ssl.keystore.type", "PEM");
      settings.put("ssl.keystore.location", given[6] + ".pem");
      return settings;
    }
    boolean delegated = mechanism.equals("DELEGATION");
    settings.put("sasl.mechanism", delegated ? "SCRAM-SHA-256" : mechanism);
    if (mechanism.equals("OAUTHBEARER")) {
      Path file = Files.createTempFile(Path.of(given[5]).getParent(), "token", "");
      String url = "file:" + Files.writeString(file, given[4]);
      System.setProperty("org.apache.kafka.sasl.oauthbearer.allowed.urls", url);
      System.setProperty("org.apache.kafka.sasl.oauthbearer.allowed.files", file.toString());
      settings.put("sasl.oauthbearer.token.endpoint.url", url);
      settings.put("sasl.login.callback.handler.class",
          SECURITY + "oauthbearer.OAuthBearerLoginCallbackHandler");
      settings.put("sasl.jaas.config", SECURITY + "oauthbearer.OAuthBearerLoginModule required;");
      return settings;
    }
    String module = mechanism.equals("PLAIN") ? "plain.PlainLoginModule" : "scram.ScramLoginModule";
    settings.put("sasl.jaas.config", SECURITY + module + " required username=\"" + given[3]
        + "\" password=\"" + given[4] + (delegated ? "\" tokenauth=\"true\";" : "\";"));
    return settings;
  }

  public static void main(String[] arguments) throws Exception {
    var lines = new BufferedReader(new InputStreamReader(System.in));
    for (String line = lines.readLine(); line != null; line = lines.readLine()) {
      try (var producer = new KafkaProducer<>(
          settings(line.split("\t")), new StringSerializer(), new StringSerializer())) {
        producer.send(new ProducerRecord<>("logins", "x")).get();
        System.out.println("ok");
      } catch (ExecutionException error) {
        boolean refused = error.getCause() instanceof SaslAuthenticationException;
        System.out.println(refused ? "refused" : error.toString());
      }
    }
  }
}
