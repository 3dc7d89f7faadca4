import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * The Java clients of pauses.py. Each prints its name after every success, and an error ends it.
 *
 * <p>Arguments: the topic, then NAME for each client, and KEY=VALUE for each setting. A name is
 * LIBRARY.ROUTE.KIND.NUMBER.
 */
public final class Pauses {
  private static final int PAUSE_MILLISECONDS = 200;

  private interface Step {
    void run() throws Exception;
  }

  public static void main(String[] arguments) {
    Map<String, Object> settings = new HashMap<>();
    for (String argument : arguments) {
      String[] pair = argument.split("=", 2);
      if (pair.length == 2) settings.put(pair[0], pair[1]);
    }
    for (String name : List.of(arguments).subList(1, arguments.length)) {
      if (name.contains("=")) continue;
      new Thread(() -> repeat(name, arguments[0], new HashMap<>(settings)), name).start();
    }
  }

  private static void repeat(String name, String topic, Map<String, Object> settings) {
    settings.put("client.id", name);
    try {
      String kind = name.split("\\.")[2];
      Step step =
          switch (kind) {
            case "producer" -> producer(topic, settings);
            case "transactions" -> transactions(name, topic, settings);
            default -> member(name, topic, kind, settings);
          };
      while (true) {
        step.run();
        System.out.println(name);
        Thread.sleep(PAUSE_MILLISECONDS);
      }
    } catch (Exception error) {
      error.printStackTrace();
    }
  }

  private static Step producer(String topic, Map<String, Object> settings) {
    var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    return () -> producer.send(new ProducerRecord<>(topic, "value")).get();
  }

  @SuppressWarnings("removal")
  private static Step transactions(String name, String topic, Map<String, Object> settings) {
    settings.put("transactional.id", name);
    var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    producer.initTransactions();
    return () -> {
      producer.beginTransaction();
      producer.send(new ProducerRecord<>("results", "value"));
      producer.sendOffsetsToTransaction(
          Map.of(new TopicPartition(topic, 0), new OffsetAndMetadata(0)),
          new ConsumerGroupMetadata(name));
      producer.commitTransaction();
    };
  }

  private static Step member(
      String name, String topic, String protocol, Map<String, Object> settings) {
    settings.putAll(
        Map.of("group.id", name, "group.protocol", protocol, "enable.auto.commit", "false"));
    var consumer =
        new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of(topic));
    return () -> {
      while (consumer.poll(Duration.ofSeconds(1)).isEmpty()) {}
      consumer.commitSync();
    };
  }
}
