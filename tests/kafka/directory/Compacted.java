import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;

/** Topics that one who compacts and another one must leave alike, as readers see them. */
final class Compacted {
  // What has been removed stays for a day, or until the next run; one begins in the middle.
  private static final String TRIMMED = "trimmed-log";
  private static final Map<String, Map<String, String>> TOPICS = Map.of(
      "kept-log", Map.of("cleanup.policy", "compact", "delete.retention.ms", "86400000"),
      "dropped-log", Map.of("cleanup.policy", "compact", "delete.retention.ms", "0"),
      TRIMMED, Map.of("cleanup.policy", "compact,delete", "delete.retention.ms", "0"));
  private static final long TRIMMED_BELOW = 2_000;

  private Compacted() {}

  /**
   * Not compacted before all is written. Gives for each topic where the random log ends, and where
   * the log ends.
   */
  static void fill(String bootstrap, long seed, Path ends) throws Exception {
    try (Admin admin = Admin.create(Settings.common(bootstrap))) {
      for (String topic : TOPICS.keySet()) {
        admin.createTopics(List.of(new NewTopic(topic, 1, (short) 1)
            .configs(Map.of("segment.bytes", Integer.toString(1 << 20))))).all().get();
        try (RandomLog log = new RandomLog(bootstrap, topic, seed)) {
          log.write();
        }
      }
      Transactions.settle(admin);
      admin.deleteRecords(Map.of(new TopicPartition(TRIMMED, 0),
          RecordsToDelete.beforeOffset(TRIMMED_BELOW))).all().get();
      alter(admin, AlterConfigOp.OpType.SET, TOPICS);
      Map<String, Long> random = offsets(admin, OffsetSpec.latest());
      push(bootstrap, "first");
      Map<String, Long> all = offsets(admin, OffsetSpec.latest());
      Files.write(ends, all.entrySet().stream().map(topic -> String.format(
          "%s %d %d", topic.getKey(), random.get(topic.getKey()), topic.getValue())).toList());
    }
  }

  private static Map<String, Long> offsets(Admin admin, OffsetSpec which) throws Exception {
    Map<String, Long> offsets = new TreeMap<>();
    for (String topic : TOPICS.keySet()) {
      TopicPartition partition = new TopicPartition(topic, 0);
      offsets.put(topic, admin.listOffsets(Map.of(partition, which)).partitionResult(partition)
          .get().offset());
    }
    return offsets;
  }

  private static void alter(Admin admin, AlterConfigOp.OpType type,
      Map<String, Map<String, String>> topics) throws Exception {
    Map<ConfigResource, Collection<AlterConfigOp>> changes = new HashMap<>();
    topics.forEach((topic, configs) -> changes.put(
        new ConfigResource(ConfigResource.Type.TOPIC, topic), configs.entrySet().stream()
            .map(config -> new AlterConfigOp(
                new ConfigEntry(config.getKey(), config.getValue()), type)).toList()));
    admin.incrementalAlterConfigs(changes).all().get();
  }

  /**
   * So that all before can be compacted, in one run: while records arrive, none begins. Each run
   * that there is takes more of what producers have left behind.
   */
  static void pushAndCompact(String bootstrap) throws Exception {
    Map<String, Map<String, String>> never = new HashMap<>();
    TOPICS.keySet().forEach(topic -> never.put(topic, Map.of("min.cleanable.dirty.ratio", "1")));
    try (Admin admin = Admin.create(Settings.common(bootstrap))) {
      alter(admin, AlterConfigOp.OpType.SET, never);
      push(bootstrap, "second");
      alter(admin, AlterConfigOp.OpType.DELETE, never);
    }
  }

  private static void push(String bootstrap, String name) throws Exception {
    for (String topic : TOPICS.keySet()) {
      try (RandomLog log = new RandomLog(bootstrap, topic, 0)) {
        log.push(name);
      }
    }
  }

  /** A line for each record that a reader gets, and for where a log begins. */
  static void read(String bootstrap, Path file) throws Exception {
    List<String> lines = new ArrayList<>();
    List<TopicPartition> partitions =
        TOPICS.keySet().stream().map(topic -> new TopicPartition(topic, 0)).toList();
    try (Admin admin = Admin.create(Settings.common(bootstrap))) {
      offsets(admin, OffsetSpec.earliest())
          .forEach((topic, offset) -> lines.add(topic + " begins at " + offset));
    }
    for (String isolation : List.of("read_committed", "read_uncommitted")) {
      List<ConsumerRecord<String, String>> records =
          new ArrayList<>(Records.read(bootstrap, partitions, isolation));
      // How topics interleave depends on the size of responses. The sort keeps each one's order.
      records.sort(Comparator.comparing(ConsumerRecord::topic));
      for (ConsumerRecord<String, String> record : records) {
        lines.add(String.format("%s %s %d %d %s %s %s", record.topic(), isolation, record.offset(),
            record.timestamp(), record.headers(), record.key(), record.value()));
      }
    }
    Files.write(file, lines);
  }
}
