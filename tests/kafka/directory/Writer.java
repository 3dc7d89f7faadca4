import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.admin.ScramCredentialInfo;
import org.apache.kafka.clients.admin.ScramMechanism;
import org.apache.kafka.clients.admin.UserScramCredentialUpsertion;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.quota.ClientQuotaAlteration;
import org.apache.kafka.common.quota.ClientQuotaEntity;

/**
 * Writes, in rounds, some of everything that lasts. Its idempotent producers stay, while the node
 * behind their address becomes another one: the sequence of their batches goes on.
 */
final class Writer implements AutoCloseable {
  private static final String[] CODECS = {"none", "gzip", "snappy", "lz4", "zstd"};
  private static final int RECORDS = 30; // of a codec
  private static final int TABLE_RECORDS = 6_000; // more than a segment of 1 MiB
  private static final int TABLE_KEYS = 300;
  private static final String SHARED = "shared";
  private static final String SEGMENT = Integer.toString(1 << 20);
  private static final List<NewTopic> TOPICS = List.of(
      topic("plain", 3, Map.of("retention.bytes", "900000000")),
      topic("table", 1, Map.of("cleanup.policy", "compact", "segment.bytes", SEGMENT,
          "min.cleanable.dirty.ratio", "0.01")),
      topic("stamped", 1, Map.of("message.timestamp.type", "LogAppendTime")),
      topic("trimmed", 1, Map.of("compression.type", "zstd")),
      topic("empty", 2, Map.of()),
      topic(Transactions.TOPIC, 2, Map.of()));

  private final String bootstrap;
  private final Admin admin;
  private final Map<String, KafkaProducer<String, String>> producers = new HashMap<>();
  private final List<Future<RecordMetadata>> sent = new ArrayList<>();

  Writer(String bootstrap) {
    this.bootstrap = bootstrap;
    admin = Admin.create(Settings.common(bootstrap));
    for (String codec : CODECS) {
      Map<String, Object> settings = Settings.producer(bootstrap);
      settings.put("compression.type", codec);
      settings.put("linger.ms", 2);
      producers.put(codec, new KafkaProducer<>(settings));
    }
  }

  private static NewTopic topic(String name, int partitions, Map<String, String> configs) {
    return new NewTopic(name, partitions, (short) 1).configs(configs);
  }

  /** On Apache Kafka with what only it serves so far. */
  void write(int round, boolean onKafka) throws Exception {
    if (round == 0) createTopics();
    admin.createTopics(List.of(topic("round-" + round, 1, Map.of()))).all().get();
    if (round > 1) admin.deleteTopics(List.of("round-" + (round - 2))).all().get();
    produce(round);
    // Kafka keeps it in memory for half a minute after its start, and may be killed before.
    if (!onKafka || round == 0) trim(round);
    configure(round);
    commit(round);
    if (admin.describeFeatures().featureMetadata().get().finalizedFeatures()
        .containsKey("group.version")) {
      join("modern", round, Map.of("group.protocol", "consumer"));
    }
    Transactions.commitAndAbort(bootstrap, round);
    Transactions.settle(admin);
    if (admin.describeFeatures().featureMetadata().get().finalizedFeatures()
        .containsKey("share.version")) {
      share(round);
    }
    if (!onKafka) return;
    ScramCredentialInfo scram = new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_256, 4096 + round);
    admin.alterUserScramCredentials(
        List.of(new UserScramCredentialUpsertion("user", scram, "secret"))).all().get();
  }

  /**
   * Until each has its leader: an idempotent producer whose first batch comes too early for Apache
   * Kafka, and whose second does not, repeats the first one for ever.
   */
  private void createTopics() throws Exception {
    admin.createTopics(TOPICS).all().get();
    Map<TopicPartition, OffsetSpec> ends = new HashMap<>();
    for (NewTopic topic : TOPICS) {
      for (int partition = 0; partition < topic.numPartitions(); partition++) {
        ends.put(new TopicPartition(topic.name(), partition), OffsetSpec.latest());
      }
    }
    admin.listOffsets(ends).all().get();
  }

  private void send(String codec, ProducerRecord<String, String> record) {
    sent.add(producers.get(codec).send(record));
  }

  private void produce(int round) throws Exception {
    for (String codec : CODECS) {
      for (int i = 0; i < RECORDS; i++) {
        ProducerRecord<String, String> record = new ProducerRecord<>("plain", i % 3,
            i % 7 == 0 ? null : "key " + i, i % 11 == 0 ? null : codec + " " + round + "." + i);
        if (i % 5 == 0) record.headers().add("round", new byte[] {(byte) round}).add("none", null);
        send(codec, record);
      }
      send(codec, new ProducerRecord<>("stamped", codec + " " + round));
      send(codec, new ProducerRecord<>("trimmed", codec + " " + round));
    }
    for (int i = 0; i < TABLE_RECORDS; i++) {
      boolean goes = i >= TABLE_RECORDS - TABLE_KEYS / 10;
      send("none", new ProducerRecord<>("table", "key " + (i * 7 + round) % TABLE_KEYS,
          goes ? null : round + "." + i + ".".repeat(200)));
    }
    for (Future<RecordMetadata> one : sent) one.get();
    sent.clear();
  }

  private void trim(int round) throws Exception {
    TopicPartition trimmed = new TopicPartition("trimmed", 0);
    admin.deleteRecords(Map.of(trimmed, RecordsToDelete.beforeOffset(CODECS.length * round + 2)))
        .all().get();
  }

  private void configure(int round) throws Exception {
    set(ConfigResource.Type.TOPIC, "plain", "max.message.bytes", 2_000_000 + round);
    set(ConfigResource.Type.BROKER, "1", "message.max.bytes", 3_000_000 + round);
    set(ConfigResource.Type.BROKER, "", "log.index.interval.bytes", 5_000 + round);
    ClientQuotaEntity user = new ClientQuotaEntity(Map.of(ClientQuotaEntity.USER, "user"));
    admin.alterClientQuotas(List.of(new ClientQuotaAlteration(user,
        List.of(new ClientQuotaAlteration.Op("producer_byte_rate", 1e9 + round))))).all().get();
  }

  private void set(ConfigResource.Type type, String name, String key, Object value)
      throws Exception {
    ConfigEntry entry = new ConfigEntry(key, value.toString());
    admin.incrementalAlterConfigs(Map.of(new ConfigResource(type, name),
        List.of(new AlterConfigOp(entry, AlterConfigOp.OpType.SET)))).all().get();
  }

  private static Map<TopicPartition, OffsetAndMetadata> offsets(int round) {
    return IntStream.range(0, 3).boxed().collect(Collectors.toMap(
        partition -> new TopicPartition("plain", partition),
        partition -> new OffsetAndMetadata(10L * round + partition, "round " + round)));
  }

  private void commit(int round) throws Exception {
    join("classic", round, Map.of());
    admin.alterConsumerGroupOffsets("by-admin", offsets(round)).all().get();
  }

  /** A member comes, reads, commits and leaves. */
  private void join(String group, int round, Map<String, Object> more) {
    Map<String, Object> settings = Settings.member(bootstrap, group);
    settings.putAll(more);
    try (KafkaConsumer<String, String> member = new KafkaConsumer<>(settings)) {
      member.subscribe(List.of("plain"));
      while (member.poll(Duration.ofSeconds(1)).isEmpty()) {
        continue;
      }
      member.commitSync(offsets(round));
    }
  }

  /** What was acknowledged before does not come again. */
  private void share(int round) throws Exception {
    set(ConfigResource.Type.GROUP, SHARED, "share.auto.offset.reset", "earliest");
    Map<String, Object> settings = Settings.member(bootstrap, SHARED);
    settings.remove("enable.auto.commit");
    settings.remove("auto.offset.reset");
    try (KafkaShareConsumer<String, String> member = new KafkaShareConsumer<>(settings)) {
      member.subscribe(List.of("stamped"));
      ConsumerRecords<String, String> records = member.poll(Duration.ZERO);
      while (records.isEmpty()) records = member.poll(Duration.ofSeconds(1));
      if ((records.iterator().next().offset() == 0) != (round == 0)) {
        throw new IllegalStateException("a share group does not go on where it was");
      }
      member.commitSync();
    }
  }

  @Override
  public void close() {
    producers.values().forEach(producer -> producer.close(Duration.ZERO));
    admin.close();
  }
}
