import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** A copier of tests/cluster/test_transactions.py: Copier BOOTSTRAP NAME CODEC. */
public final class Copier {
  private Copier() {}

  public static void main(String[] args) {
    String name = args[1];
    Map<String, Object> writing =
        Map.of("bootstrap.servers", args[0], "transactional.id", name, "compression.type", args[2]);
    Map<String, Object> reading = Map.of("bootstrap.servers", args[0], "group.id", name,
        "group.instance.id", name, "auto.offset.reset", "earliest", "enable.auto.commit", false,
        "isolation.level", "read_committed", "max.poll.records", 100);
    var producer = new KafkaProducer<>(writing, new StringSerializer(), new StringSerializer());
    producer.initTransactions();
    var consumer = new KafkaConsumer<>(reading, new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of("input"));
    for (int round = 1; ; ) {
      ConsumerRecords<String, String> records = consumer.poll(Duration.ofMillis(100));
      if (records.isEmpty()) continue;
      producer.beginTransaction();
      for (ConsumerRecord<String, String> record : records) {
        for (int i = 0; i < 2; i++) {
          int partition = (Integer.parseInt(record.key()) + i) % 3;
          producer.send(new ProducerRecord<>(name, partition, record.key(), record.value()));
        }
      }
      producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
      if (round++ % 4 != 0) {
        producer.commitTransaction();
        continue;
      }
      producer.flush();
      producer.abortTransaction();
      for (TopicPartition partition : records.partitions()) {
        consumer.seek(partition, records.records(partition).get(0).offset());
      }
    }
  }
}
