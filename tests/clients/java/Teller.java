import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.errors.StaleMemberEpochException;
import org.apache.kafka.common.errors.UnknownMemberIdException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Books each transfer of tests/links/bank.py as a debit and a credit: Teller BOOTSTRAP PROTOCOL.
 * It has one producer and one consumer for all its life, so a fatal error ends it.
 */
public final class Teller {
  /** The positions may have passed records that are not booked. */
  private static boolean mustRewind = false;

  private Teller() {}

  private static void rewind(KafkaConsumer<String, String> consumer) {
    try {
      consumer.committed(consumer.assignment()).forEach((partition, committed) -> {
        try {
          consumer.seek(partition, committed == null ? 0 : committed.offset());
        } catch (IllegalStateException error) {
          // The consumer's own thread gives up the partitions of a member that is unknown.
          System.out.println("has lost its position with " + partition);
        }
      });
      mustRewind = false;
    } catch (UnknownMemberIdException | StaleMemberEpochException error) {
      System.out.println("cannot go back yet: " + error);
    }
  }

  /** The consumer's own thread may give up a partition during poll(), as the manual warns. */
  private static ConsumerRecords<String, String> poll(KafkaConsumer<String, String> consumer) {
    if (mustRewind) rewind(consumer);
    try {
      ConsumerRecords<String, String> records = consumer.poll(Duration.ofMillis(100));
      return mustRewind ? ConsumerRecords.empty() : records;
    } catch (UnknownMemberIdException error) {
      // A poll fetches the committed offsets of partitions that have no position yet.
      mustRewind = true;
      return ConsumerRecords.empty();
    } catch (IllegalStateException error) {
      if (!error.getMessage().startsWith("No current assignment")) throw error;
      mustRewind = true;
      return ConsumerRecords.empty();
    }
  }

  public static void main(String[] args) {
    Map<String, Object> writing =
        Map.of("bootstrap.servers", args[0], "transactional.id", "teller", "max.block.ms", 600_000);
    // A teller that has died keeps its instance id until its session ends.
    String instance = "teller-" + ProcessHandle.current().pid();
    Map<String, Object> reading = Map.of("bootstrap.servers", args[0], "group.id", "teller",
        "group.instance.id", instance, "group.protocol", args[1], "auto.offset.reset", "earliest",
        "enable.auto.commit", false, "isolation.level", "read_committed");
    var producer = new KafkaProducer<>(writing, new StringSerializer(), new StringSerializer());
    producer.initTransactions();
    var consumer = new KafkaConsumer<>(reading, new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of("transfers"));
    while (true) {
      ConsumerRecords<String, String> records = poll(consumer);
      if (records.isEmpty()) continue;
      producer.beginTransaction();
      try {
        for (ConsumerRecord<String, String> record : records) {
          String[] words = record.value().split(" "); // number, payer, payee, amount
          producer.send(new ProducerRecord<>("entries", words[1], words[0] + " -" + words[3]));
          producer.send(new ProducerRecord<>("entries", words[2], words[0] + " " + words[3]));
        }
        producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
        producer.commitTransaction();
        System.out.println("wrote " + System.currentTimeMillis());
      } catch (KafkaException error) {
        System.out.println("aborts after " + error + ", caused by " + error.getCause());
        producer.abortTransaction();
        mustRewind = true;
      }
    }
  }
}
