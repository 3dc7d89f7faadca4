import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler;

/**
 * Kafka Streams with its defaults: Tally CLIENT_PROPERTIES STATE_FOLDER GUARANTEE... An application
 * for each guarantee counts the values of "words" into "tally-GUARANTEE". SIGTERM closes them.
 * The property tally.prefix stands before the names of topics and applications.
 */
public final class Tally {
  private Tally() {}

  static void start(Path client, String state, String guarantee) throws Exception {
    Properties settings = new Properties();
    try (var file = Files.newBufferedReader(client)) {
      settings.load(file);
    }
    String prefix = settings.getProperty("tally.prefix", "");
    StreamsBuilder builder = new StreamsBuilder();
    builder.<String, String>stream(prefix + "words")
        .groupBy((key, word) -> word)
        .count()
        .toStream()
        .mapValues(String::valueOf)
        .to(prefix + "tally-" + guarantee);
    settings.put("state.dir", state);
    settings.put("application.id", prefix + guarantee);
    settings.put("processing.guarantee", guarantee);
    settings.put("default.key.serde", Serdes.StringSerde.class);
    settings.put("default.value.serde", Serdes.StringSerde.class);
    KafkaStreams streams = new KafkaStreams(builder.build(), settings);
    streams.setUncaughtExceptionHandler(error -> {
      System.err.print("Exception in thread of Streams: ");
      error.printStackTrace();
      Runtime.getRuntime().halt(1);
      return StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
    });
    Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
    streams.start();
  }

  public static void main(String[] args) throws Exception {
    for (String guarantee : List.of(args).subList(2, args.length)) {
      start(Path.of(args[0]), args[1], guarantee);
    }
  }
}
