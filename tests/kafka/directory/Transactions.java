import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.TransactionListing;
import org.apache.kafka.clients.admin.TransactionState;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;

/** Transactions that end under one server, and some that the next one has to end. */
final class Transactions {
  static final String TOPIC = "transacted";
  private static final Set<TransactionState> ENDED = EnumSet.of(
      TransactionState.EMPTY, TransactionState.COMPLETE_COMMIT, TransactionState.COMPLETE_ABORT);
  private static final int RECORDS = 20;
  // So long Kafka lets one be that nobody ends.
  private static final int TIMEOUT_MS = 900_000;

  private static KafkaProducer<String, String> waiting; // from leaveOpen() to end()

  private Transactions() {}

  /** What an earlier one of that id has begun is aborted. */
  private static KafkaProducer<String, String> producer(String bootstrap, String id) {
    Map<String, Object> settings = Settings.producer(bootstrap);
    settings.put("transactional.id", id);
    settings.put("transaction.timeout.ms", TIMEOUT_MS);
    KafkaProducer<String, String> producer = new KafkaProducer<>(settings);
    producer.initTransactions();
    return producer;
  }

  /** One that is committed and one that is aborted, among each other, with offsets of a group. */
  static void commitAndAbort(String bootstrap, int round) {
    TopicPartition partition = new TopicPartition(TOPIC, 0);
    try (KafkaConsumer<String, String> member =
            new KafkaConsumer<>(Settings.member(bootstrap, "transacted"));
        KafkaProducer<String, String> kept = producer(bootstrap, "kept");
        KafkaProducer<String, String> lost = producer(bootstrap, "lost")) {
      kept.beginTransaction();
      lost.beginTransaction();
      for (int i = 0; i < RECORDS; i++) {
        kept.send(new ProducerRecord<>(TOPIC, i % 2, "kept", round + "." + i));
        lost.send(new ProducerRecord<>(TOPIC, i % 2, "lost", round + "." + i));
        if (i % 5 == 0) {
          kept.flush();
          lost.flush();
        }
      }
      ConsumerGroupMetadata group = member.groupMetadata();
      kept.sendOffsetsToTransaction(
          Map.of(partition, new OffsetAndMetadata(round + 1, "kept " + round)), group);
      lost.sendOffsetsToTransaction(
          Map.of(partition, new OffsetAndMetadata(round, "lost " + round)), group);
      lost.abortTransaction();
      kept.commitTransaction();
    }
  }

  /** Begins two, each with a record and an offset. The producer of the second one is gone. */
  static void leaveOpen(String bootstrap, String id) {
    waiting = begin(bootstrap, id + "-kept", 0);
    begin(bootstrap, id + "-lost", 1).close(Duration.ZERO);
  }

  private static KafkaProducer<String, String> begin(String bootstrap, String id, int partition) {
    KafkaProducer<String, String> producer = producer(bootstrap, id);
    producer.beginTransaction();
    producer.send(new ProducerRecord<>(TOPIC, 0, "open", id));
    try (var member = new KafkaConsumer<String, String>(Settings.member(bootstrap, id))) {
      producer.sendOffsetsToTransaction(
          Map.of(new TopicPartition(TOPIC, partition), new OffsetAndMetadata(1)),
          member.groupMetadata());
    }
    producer.flush();
    return producer;
  }

  /** The first goes on and is committed. The second is aborted, because its producer comes back. */
  static void end(String bootstrap, String id) throws Exception {
    expect(List.of(), committedValues(bootstrap, id));
    waiting.send(new ProducerRecord<>(TOPIC, 1, "open", id + "-kept"));
    waiting.commitTransaction();
    waiting.close();
    producer(bootstrap, id + "-lost").close();
    try (Admin admin = Admin.create(Settings.common(bootstrap))) {
      settle(admin);
      expect(List.of(id + "-kept", id + "-kept"), committedValues(bootstrap, id));
      for (String end : List.of("-kept", "-lost")) {
        expect(end.equals("-kept") ? 1 : 0,
            admin.listConsumerGroupOffsets(id + end).partitionsToOffsetAndMetadata().get().size());
      }
    }
  }

  private static List<String> committedValues(String bootstrap, String id) {
    List<TopicPartition> both = List.of(new TopicPartition(TOPIC, 0), new TopicPartition(TOPIC, 1));
    return Records.read(bootstrap, both, "read_committed").stream()
        .map(record -> record.value()).filter(value -> value.startsWith(id)).toList();
  }

  private static void expect(Object wanted, Object seen) {
    if (!wanted.equals(seen)) throw new IllegalStateException(seen + " instead of " + wanted);
  }

  /** Waits until all have ended: who commits is answered before the markers are written. */
  static void settle(Admin admin) throws Exception {
    while (!admin.listTransactions().all().get().stream().map(TransactionListing::state)
        .allMatch(ENDED::contains)) {
      Thread.sleep(50);
    }
  }
}
