import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Future;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;

/**
 * Gives compaction something to think about: few keys, written and removed again and again by many
 * producers at once. Some are idempotent, some are not, some have transactions that are committed,
 * aborted or cut short; each codec is there. The seed decides all but how records come together in
 * batches.
 */
final class RandomLog implements AutoCloseable {
  private static final String[] CODECS = {"none", "gzip", "snappy", "lz4", "zstd"};
  private static final int TRANSACTIONAL = 6;
  private static final int RECORDS = 6_000;
  private static final int KEYS = 200;
  private static final int RUN_MAX = 12; // records of one producer in a row
  private static final int VALUE_BYTES_MAX = 1_500;
  private static final int FILLER = 800; // more than a segment of 1 MiB
  private static final String FILLING = ".".repeat(VALUE_BYTES_MAX);
  private static final long BEGINNING = 1_700_000_000_000L;

  private final String bootstrap;
  private final String topic;
  private final Random random;
  private final List<Hand> hands = new ArrayList<>();
  private final List<Future<RecordMetadata>> sent = new ArrayList<>();

  /** A producer and, if it has such, its transaction. */
  private final class Hand {
    final Map<String, Object> settings = Settings.producer(bootstrap);
    final boolean transactional;
    KafkaProducer<String, String> producer;
    boolean open;

    Hand(String codec, boolean idempotent, String id) {
      transactional = id != null;
      settings.put("compression.type", codec);
      settings.put("enable.idempotence", idempotent);
      if (transactional) settings.put("transactional.id", id);
      begin();
    }

    /** What an earlier one of that id has left open is aborted. */
    private void begin() {
      producer = new KafkaProducer<>(settings);
      if (transactional) producer.initTransactions();
    }

    void send() {
      if (transactional && !open) producer.beginTransaction();
      open = transactional;
      for (int run = 1 + random.nextInt(RUN_MAX); run > 0; run--) {
        sent.add(producer.send(record("key " + random.nextInt(KEYS))));
      }
      if (random.nextBoolean()) producer.flush();
      if (open && random.nextInt(4) == 0) end();
    }

    void end() {
      open = false;
      int way = random.nextInt(10);
      producer.flush(); // An abort would not send what is still here.
      if (way < 5) {
        producer.commitTransaction();
      } else if (way < 9) {
        producer.abortTransaction();
      } else {
        producer.close(Duration.ZERO);
        begin();
      }
    }
  }

  RandomLog(String bootstrap, String topic, long seed) {
    this.bootstrap = bootstrap;
    this.topic = topic;
    random = new Random(seed);
  }

  private ProducerRecord<String, String> record(String key) {
    int kind = random.nextInt(20);
    String value = random.ints(random.nextInt(VALUE_BYTES_MAX), 'a', 'z' + 1).collect(
        StringBuilder::new, StringBuilder::appendCodePoint, StringBuilder::append).toString();
    ProducerRecord<String, String> record = new ProducerRecord<>(topic, 0,
        BEGINNING + random.nextInt(1_000_000), key, kind < 6 ? null : value);
    if (kind == 7) record.headers().add("header", new byte[] {(byte) kind}).add("none", null);
    return record;
  }

  private void settle() throws Exception {
    for (Future<RecordMetadata> one : sent) one.get();
    sent.clear();
  }

  void write() throws Exception {
    for (String codec : CODECS) hands.add(new Hand(codec, true, null));
    hands.add(new Hand("none", false, null));
    for (int i = 0; i < TRANSACTIONAL; i++) {
      hands.add(new Hand(CODECS[i % CODECS.length], true, topic + " " + i));
    }
    while (sent.size() < RECORDS) hands.get(random.nextInt(hands.size())).send();
    for (Hand hand : hands) {
      if (hand.open) hand.end();
    }
    settle();
  }

  /** So much behind it, under keys of its own, that it does not lie in the newest segment. */
  void push(String name) throws Exception {
    Hand hand = new Hand("none", true, null);
    hands.add(hand);
    for (int i = 0; i < FILLER; i++) {
      sent.add(hand.producer.send(
          new ProducerRecord<>(topic, 0, BEGINNING, name + " filler " + i, FILLING)));
    }
    settle();
  }

  @Override
  public void close() {
    hands.forEach(hand -> hand.producer.close());
  }
}
