// A Java member of a share group. tests/queues/workers.py says what a worker does and prints.
import java.io.IOException;
import java.io.OutputStream;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

public class Worker {
  static final Duration POLL = Duration.ofMillis(200);
  static volatile boolean stopping;

  static String verb(ConsumerRecord<String, String> record) {
    String[] verbs = record.value().split(" ")[1].split(",");
    return verbs[Math.min(record.deliveryCount().orElseThrow(), verbs.length) - 1];
  }

  static void tell(String event, ConsumerRecord<String, String> record) {
    System.out.println("worker " + event + " " + record.value().split(" ")[0] + " "
        + record.deliveryCount().orElseThrow() + " "
        + ChronoUnit.MICROS.between(Instant.EPOCH, Instant.now()));
  }

  // Gives the partitions whose acknowledgements were confirmed.
  static Set<Integer> commit(KafkaShareConsumer<String, String> consumer) {
    Set<Integer> confirmed = new HashSet<>();
    consumer.commitSync().forEach((partition, error) -> {
      if (error.isEmpty()) confirmed.add(partition.partition());
    });
    return confirmed;
  }

  static void work(KafkaShareConsumer<String, String> consumer,
      ConsumerRecords<String, String> polled, long longMillis) throws InterruptedException {
    ConsumerRecords<String, String> records = polled;
    Set<String> verbs = new HashSet<>();
    for (var record : records) {
      tell("got", record);
      verbs.add(verb(record));
    }
    if (verbs.contains("stall")) Thread.sleep(longMillis);
    for (int i = 0; verbs.contains("renew") && i < 10; i++) {
      for (var record : records) consumer.acknowledge(record, AcknowledgeType.RENEW);
      commit(consumer);
      // It gives the renewed records again.
      records = consumer.poll(POLL);
      Thread.sleep(longMillis / 10);
    }
    for (var record : records) {
      consumer.acknowledge(record, switch (verb(record)) {
        case "release" -> AcknowledgeType.RELEASE;
        case "reject" -> AcknowledgeType.REJECT;
        default -> AcknowledgeType.ACCEPT;
      });
    }
    Set<Integer> confirmed = commit(consumer);
    for (var record : records) {
      tell(confirmed.contains(record.partition()) ? verb(record) : "refused", record);
    }
  }

  public static void main(String[] args) throws InterruptedException {
    Thread input = new Thread(() -> {
      try {
        System.in.transferTo(OutputStream.nullOutputStream());
      } catch (IOException error) {
        error.printStackTrace();
      }
      stopping = true;
    });
    input.setDaemon(true);
    input.start();
    Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", args[0],
        "group.id", args[1], "client.id", "java", "share.acknowledgement.mode", "explicit"));
    if (args.length > 4) {
      settings.putAll(Map.of("share.acquire.mode", "record_limit", "max.poll.records", args[4]));
    }
    try (var consumer =
        new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(args[2]));
      while (!stopping) {
        var records = consumer.poll(POLL);
        if (!records.isEmpty()) work(consumer, records, Long.parseLong(args[3]));
      }
    }
  }
}
