import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler;

/**
 * Kafka Streams with exactly_once_v2: Bookkeeper CLIENT_PROPERTIES STATE_FOLDER. It books each
 * "ACCOUNT NUMBER" of "payments" in "ledger.debits" and "ledger.credits", and writes
 * "ACCOUNT COUNT" to "totals". All of that lies behind a repartition topic, purged often.
 */
public final class Bookkeeper {
  private Bookkeeper() {}

  public static void main(String[] args) throws Exception {
    StreamsBuilder builder = new StreamsBuilder();
    var payments = builder.<String, String>stream("payments")
        .selectKey((key, payment) -> payment.split(" ")[0])
        .repartition();
    payments.to("ledger.debits");
    payments.to("ledger.credits");
    payments.groupByKey().count().toStream()
        .mapValues((account, count) -> account + " " + count)
        .to("totals");
    Properties settings = new Properties();
    try (var file = Files.newBufferedReader(Path.of(args[0]))) {
      settings.load(file);
    }
    settings.put("state.dir", args[1]);
    settings.put("application.id", "bookkeeper");
    settings.put("group.instance.id", "only");
    settings.put("processing.guarantee", "exactly_once_v2");
    settings.put("transaction.timeout.ms", 120_000);
    settings.put("session.timeout.ms", 20_000);
    settings.put("repartition.purge.interval.ms", 500);
    settings.put("statestore.cache.max.bytes", 0);
    settings.put("default.key.serde", Serdes.StringSerde.class);
    settings.put("default.value.serde", Serdes.StringSerde.class);
    KafkaStreams streams = new KafkaStreams(builder.build(), settings);
    streams.setUncaughtExceptionHandler(error -> {
      System.err.print("Exception in thread of Streams: ");
      error.printStackTrace();
      Runtime.getRuntime().halt(1);
      return StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
    });
    streams.start();
  }
}
