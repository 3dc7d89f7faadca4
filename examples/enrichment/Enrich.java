// The join of enrich.sql in Kafka Streams, exactly once. It also counts each airport's departures
// in a store, of which other instances can keep standbys. It runs until it is stopped.
//
// usage: Enrich BOOTSTRAP OUTPUT_TOPIC STATE_FOLDER [SETTING=VALUE...]

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler;
import org.apache.kafka.streams.kstream.GlobalKTable;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.Materialized;

public final class Enrich {
  private static final ObjectMapper JSON = new ObjectMapper();

  private Enrich() {}

  // Null for what is no JSON object.
  private static ObjectNode parse(String text) {
    try {
      return JSON.readTree(text) instanceof ObjectNode object ? object : null;
    } catch (JsonProcessingException malformed) {
      return null;
    }
  }

  private static KStream<String, ObjectNode> withAirport(
      KStream<String, ObjectNode> flights, GlobalKTable<String, String> airports, String end) {
    String name = end + "_name";
    String state = end + "_state";
    return flights.join(
        airports,
        (key, flight) -> flight.path(end).asText(),
        (flight, text) -> {
          JsonNode airport = parse(text);
          flight.set(name, airport.get("name"));
          flight.set(state, airport.get("state"));
          return flight;
        });
  }

  // With group.protocol=streams, a change of leader during poll() can end the client's thread.
  private static boolean isPositionRace(Throwable error) {
    return error != null
        && (isPositionRace(error.getCause())
            || String.valueOf(error.getMessage()).startsWith("Cannot set a new position"));
  }

  public static void main(String[] arguments) {
    Properties settings = new Properties();
    settings.put(StreamsConfig.BOOTSTRAP_SERVERS_CONFIG, arguments[0]);
    settings.put(StreamsConfig.APPLICATION_ID_CONFIG, arguments[1]);
    settings.put(StreamsConfig.STATE_DIR_CONFIG, arguments[2]);
    settings.put(StreamsConfig.PROCESSING_GUARANTEE_CONFIG, StreamsConfig.EXACTLY_ONCE_V2);
    settings.put(StreamsConfig.DEFAULT_KEY_SERDE_CLASS_CONFIG, Serdes.StringSerde.class);
    settings.put(StreamsConfig.DEFAULT_VALUE_SERDE_CLASS_CONFIG, Serdes.StringSerde.class);
    for (int i = 3; i < arguments.length; i++) {
      String[] setting = arguments[i].split("=", 2);
      settings.put(setting[0], setting[1]);
    }

    StreamsBuilder builder = new StreamsBuilder();
    GlobalKTable<String, String> airports = builder.globalTable("airports");
    KStream<String, ObjectNode> flights =
        builder.<String, String>stream("flights")
            .mapValues(Enrich::parse)
            .filter((key, flight) -> flight != null);
    KStream<String, String> byOrigin =
        withAirport(withAirport(flights, airports, "origin"), airports, "destination")
            .map((key, flight) -> KeyValue.pair(flight.get("origin").asText(), flight.toString()));
    byOrigin.to(arguments[1]);
    byOrigin
        .groupByKey()
        .aggregate(
            () -> "0",
            (origin, flight, count) -> Long.toString(Long.parseLong(count) + 1),
            Materialized.as("departures"));

    KafkaStreams streams = new KafkaStreams(builder.build(), settings);
    streams.setUncaughtExceptionHandler(
        error ->
            isPositionRace(error)
                ? StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse.REPLACE_THREAD
                : StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse.SHUTDOWN_CLIENT);
    Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
    streams.start();
  }
}
