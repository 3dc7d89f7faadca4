import java.io.FileReader;
import java.io.IOException;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler;

/**
 * Kafka Streams with exactly_once_v2: ExactCounts BOOTSTRAP STATE_FOLDER [PROTOCOL]. It counts the
 * records of "input" by the last digit of their key, and writes each new count to "counts".
 * With PROTOCOL it replaces a thread that fails, and says so. Otherwise it exits.
 * The system property "settings" may name a file with further settings.
 */
public final class ExactCounts {
  private ExactCounts() {}

  public static void main(String[] args) throws IOException {
    StreamsBuilder builder = new StreamsBuilder();
    builder.<String, String>stream("input")
        .groupBy((key, value) -> key.substring(key.length() - 1))
        .count()
        .toStream()
        .mapValues(String::valueOf)
        .to("counts");
    Properties settings = new Properties();
    settings.put("bootstrap.servers", args[0]);
    settings.put("state.dir", args[1]);
    settings.put("application.id", "exact-counts");
    if (args.length > 2) settings.put("group.protocol", args[2]);
    else settings.put("group.instance.id", "only");
    settings.put("processing.guarantee", "exactly_once_v2");
    settings.put("statestore.cache.max.bytes", 0);
    settings.put("default.key.serde", Serdes.StringSerde.class);
    settings.put("default.value.serde", Serdes.StringSerde.class);
    if (System.getProperty("settings") != null) {
      try (FileReader file = new FileReader(System.getProperty("settings"))) {
        settings.load(file);
      }
    }
    KafkaStreams streams = new KafkaStreams(builder.build(), settings);
    streams.setUncaughtExceptionHandler(error -> {
      System.err.print("Exception in thread of Streams: ");
      error.printStackTrace();
      if (args.length > 2) {
        System.err.println("replacing the thread");
        return StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse.REPLACE_THREAD;
      }
      Runtime.getRuntime().halt(1);
      return StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
    });
    streams.start();
  }
}
