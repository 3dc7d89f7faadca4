import java.io.BufferedReader;
import java.io.FileReader;
import java.io.InputStreamReader;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.ElectionType;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.InvalidTxnStateException;
import org.apache.kafka.common.serialization.IntegerDeserializer;
import org.apache.kafka.common.serialization.IntegerSerializer;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.state.Stores;

/**
 * The clients of a cluster whose nodes are replaced: Load.java CLIENT.properties STATE_DIR GROUP...
 * A GROUP is classic, consumer, share, streams, or classic-streams for Kafka Streams on the classic
 * protocol. It reads commands and responds with a line each:
 *
 * <ul>
 *   <li>elect: the preferred replicas lead, so that a replaced node has partitions again;
 *   <li>step: waits until every reader has all that was acknowledged; ends the open transaction
 *       and begins one; checks the offsets of idle groups and adds one;
 *   <li>finish: stops the writers, and compares everything.
 * </ul>
 *
 * Values are numbers. The first failed send, repeated record or aborted record ends the program.
 * A consumer or a thread of Streams that throws starts again from its committed offsets. That
 * happens here, because this program holds what was acknowledged and read.
 */
public final class Load {
  private static final Duration POLL = Duration.ofMillis(200);
  private static final int PATIENCE_MS = 240_000;
  private static final int KEYS = 12;
  private static final String PLAIN = "plain";
  private static final String TXN = "txn";
  private static final String HELD = "held";
  private static final String COUNTS = "counts";

  private interface Work {
    void run() throws Exception;
  }

  /** A set of numbers that threads share. */
  private static final class Numbers {
    private final BitSet bits = new BitSet();

    synchronized boolean add(int number) {
      boolean fresh = !bits.get(number);
      bits.set(number);
      return fresh;
    }

    synchronized boolean has(int number) {
      return bits.get(number);
    }

    synchronized BitSet copy() {
      return (BitSet) bits.clone();
    }

    BitSet lacks(BitSet wanted) {
      BitSet rest = (BitSet) wanted.clone();
      rest.andNot(copy());
      return rest;
    }
  }

  private record Reader(String name, String topic, Numbers read) {}

  private final Properties client = new Properties();
  private final Map<String, Numbers> acknowledged =
      Map.of(PLAIN, new Numbers(), TXN, new Numbers(), HELD, new Numbers());
  private final List<Reader> readers = new ArrayList<>();
  private final Map<Integer, Integer> counts = new ConcurrentHashMap<>();
  private final List<Thread> writers = new ArrayList<>();
  private volatile boolean writing = true;
  private Admin admin;
  private KafkaProducer<Integer, Integer> holder;
  private int steps;

  private static void fail(Object why) {
    if (why instanceof Throwable error) error.printStackTrace();
    System.out.println("failed: " + why.toString().replace('\n', ' '));
    Runtime.getRuntime().halt(1);
  }

  /** One line for tests/lib/supervisor.py, which judges the exception. */
  private static void report(Throwable error) {
    var trace = new StringWriter();
    error.printStackTrace(new PrintWriter(trace));
    System.err.print(trace);
    System.out.println("Exception in thread of a group: " + trace.toString().replace('\n', '\0'));
  }

  private static Thread spawn(Work work) {
    Thread thread = new Thread(() -> {
      try {
        work.run();
      } catch (Throwable error) {
        fail(error);
      }
    });
    thread.start();
    return thread;
  }

  /** Until nothing is missing any more. */
  private static void await(Supplier<Optional<String>> missing) throws InterruptedException {
    long end = System.currentTimeMillis() + PATIENCE_MS;
    for (var what = missing.get(); what.isPresent(); what = missing.get()) {
      if (System.currentTimeMillis() > end) fail(what.get());
      Thread.sleep(100);
    }
  }

  private Properties with(Map<String, Object> more) {
    Properties all = new Properties();
    all.putAll(client);
    all.putAll(more);
    return all;
  }

  private KafkaProducer<Integer, Integer> producer(Map<String, Object> more) {
    Properties all = with(more);
    all.put("max.block.ms", PATIENCE_MS);
    return new KafkaProducer<>(all, new IntegerSerializer(), new IntegerSerializer());
  }

  private KafkaProducer<Integer, Integer> transactional(String id) {
    var producer = producer(Map.of("transactional.id", id, "transaction.timeout.ms", 900_000));
    producer.initTransactions();
    return producer;
  }

  private KafkaConsumer<Integer, Integer> consumer(Map<String, Object> more) {
    Properties all = with(more);
    all.putAll(Map.of("isolation.level", "read_committed", "auto.offset.reset", "earliest",
        "enable.auto.commit", false, "default.api.timeout.ms", PATIENCE_MS));
    return new KafkaConsumer<>(all, new IntegerDeserializer(), new IntegerDeserializer());
  }

  private void writePlain() throws Exception {
    try (var producer = producer(Map.of())) {
      for (int next = 0; writing; next++) {
        int number = next;
        producer.send(new ProducerRecord<>(PLAIN, number, number), (done, error) -> {
          if (error != null) fail(error);
          acknowledged.get(PLAIN).add(number);
        });
        Thread.sleep(20);
      }
    }
  }

  /**
   * A coordinator of Kafka that is deposed and has not resigned yet refuses to commit what its
   * successor has begun. mixed.py demands a line in Kafka's log for each refusal that is noted.
   */
  private static boolean notesRefusedCommit(Throwable error) {
    if (error == null) return false;
    if (!(error instanceof InvalidTxnStateException)) return notesRefusedCommit(error.getCause());
    System.err.println("a commit was refused");
    return true;
  }

  /** Every fourth is aborted. Those records are negative. */
  private void writeTransactions() throws Exception {
    var producer = transactional("writer");
    for (int round = 0, next = 0; writing; round++) {
      boolean commits = round % 4 != 3;
      producer.beginTransaction();
      for (int i = next; i < next + 5; i++) {
        producer.send(new ProducerRecord<>(TXN, i, commits ? i : -1));
      }
      if (commits) {
        try {
          producer.commitTransaction();
          for (int i = 0; i < 5; i++) acknowledged.get(TXN).add(next++);
        } catch (KafkaException error) {
          if (!notesRefusedCommit(error)) throw error;
          producer.close();
          producer = transactional("writer");
        }
      } else {
        producer.flush();
        producer.abortTransaction();
      }
      Thread.sleep(300);
    }
    producer.close();
  }

  /** A member keeps its partitions while its coordinator moves, so it reads nothing twice. */
  private void joinGroup(String protocol) {
    Map<String, Numbers> read = new HashMap<>();
    for (String topic : acknowledged.keySet()) {
      read.put(topic, new Numbers());
      readers.add(new Reader(protocol, topic, read.get(topic)));
    }
    spawn(() -> {
      Map<TopicPartition, Integer> last = new HashMap<>();
      while (true) {
        try (var consumer = consumer(Map.of("group.id", protocol, "group.protocol", protocol))) {
          consumer.subscribe(read.keySet());
          consume(protocol, consumer, read, last);
        } catch (RuntimeException error) {
          report(error);
        }
      }
    });
  }

  private static void consume(String group, KafkaConsumer<Integer, Integer> consumer,
      Map<String, Numbers> read, Map<TopicPartition, Integer> last) throws InterruptedException {
    while (true) {
      var records = consumer.poll(POLL);
      for (ConsumerRecord<Integer, Integer> record : records) {
        Integer before = last.put(new TopicPartition(record.topic(), record.partition()),
            record.value());
        boolean inOrder = record.value() > (before == null ? -1 : before);
        if (!inOrder || !read.get(record.topic()).add(record.value())) {
          fail(group + " has read an aborted, repeated or early record: " + record);
        }
      }
      if (records.isEmpty()) continue;
      try {
        consumer.commitSync();
      } catch (CommitFailedException error) {
        // A new coordinator may raise the group's epoch, and Kafka 4.0 then refuses one commit.
        if (!error.getMessage().contains("stale member epoch")) throw error;
      }
      Thread.sleep(POLL.toMillis());
    }
  }

  /** A record may come again until its acknowledgement is confirmed. */
  private void joinShareGroup() {
    Numbers accepted = new Numbers();
    Numbers delivered = new Numbers();
    readers.add(new Reader("share", PLAIN, delivered));
    spawn(() -> {
      var consumer = new KafkaShareConsumer<>(with(Map.of("group.id", "share")),
          new IntegerDeserializer(), new IntegerDeserializer());
      consumer.subscribe(List.of(PLAIN));
      while (true) {
        var records = consumer.poll(POLL);
        for (ConsumerRecord<Integer, Integer> record : records) {
          if (accepted.has(record.value())) fail("an accepted record came again: " + record);
          delivered.add(record.value());
        }
        if (records.isEmpty()) continue;
        consumer.commitSync().forEach((partition, error) -> {
          if (error.isPresent()) return;
          records.records(partition.topicPartition()).forEach(each -> accepted.add(each.value()));
        });
        Thread.sleep(POLL.toMillis());
      }
    });
  }

  /** Counts exactly once, through a repartition topic and a changelog. */
  private void startStreams(String protocol, String stateDir) {
    var builder = new StreamsBuilder();
    builder.<Integer, Integer>stream(PLAIN)
        .groupBy((key, value) -> value % KEYS)
        .aggregate(() -> 0, (key, value, count) -> count + 1,
            Materialized.<Integer, Integer>as(Stores.inMemoryKeyValueStore("counted")))
        .toStream()
        .to(COUNTS);
    var streams = new KafkaStreams(builder.build(), with(Map.of(
        "application.id", "streams", "group.protocol", protocol, "state.dir", stateDir,
        "processing.guarantee", "exactly_once_v2", "commit.interval.ms", 1000,
        "producer.transaction.timeout.ms", 60_000,
        "default.key.serde", Serdes.IntegerSerde.class,
        "default.value.serde", Serdes.IntegerSerde.class)));
    streams.setUncaughtExceptionHandler(error -> {
      if (!notesRefusedCommit(error)) report(error);
      return StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse.REPLACE_THREAD;
    });
    streams.start();
    for (int key = 0; key < KEYS; key++) counts.put(key, 0);
    spawn(() -> {
      var consumer = consumer(Map.of());
      consumer.assign(List.of(new TopicPartition(COUNTS, 0)));
      while (true) consumer.poll(POLL).forEach(record -> counts.put(record.key(), record.value()));
    });
  }

  private int counted() {
    return counts.values().stream().mapToInt(Integer::intValue).sum();
  }

  private void awaitReaders() throws Exception {
    Map<String, BitSet> wanted = new HashMap<>();
    acknowledged.forEach((topic, numbers) -> wanted.put(topic, numbers.copy()));
    for (Reader reader : readers) {
      await(() -> Optional.of(reader.read().lacks(wanted.get(reader.topic())))
          .filter(rest -> !rest.isEmpty())
          .map(rest -> "%s lacks %d of %s, the first is %d".formatted(
              reader.name(), rest.cardinality(), reader.topic(), rest.nextSetBit(0))));
    }
    int sent = wanted.get(PLAIN).cardinality();
    await(() -> Optional.of("Streams has counted " + counted() + " of " + sent)
        .filter(unused -> !counts.isEmpty() && counted() < sent));
  }

  /** What was begun under one program ends under the other. */
  private void endHeldTransaction() throws Exception {
    if (steps == 0) return;
    holder.commitTransaction();
    acknowledged.get(HELD).add(steps - 1);
    for (int step = 0; step < steps; step++) {
      var offsets = admin.listConsumerGroupOffsets("idle-" + step).partitionsToOffsetAndMetadata();
      OffsetAndMetadata offset = offsets.get().get(new TopicPartition(PLAIN, 0));
      if (offset == null || offset.offset() != step) fail("idle-" + step + " has " + offset);
    }
  }

  private void step() throws Exception {
    endHeldTransaction();
    for (String topic : List.of(PLAIN, TXN)) {
      int before = acknowledged.get(topic).copy().cardinality();
      await(() -> Optional.of("no more writes to " + topic)
          .filter(unused -> acknowledged.get(topic).copy().cardinality() < before + 30));
    }
    awaitReaders();
    holder.beginTransaction();
    holder.send(new ProducerRecord<>(HELD, steps, steps)).get();
    admin.alterConsumerGroupOffsets("idle-" + steps,
        Map.of(new TopicPartition(PLAIN, 0), new OffsetAndMetadata(steps))).all().get();
    steps++;
  }

  private String finish() throws Exception {
    endHeldTransaction();
    writing = false;
    for (Thread writer : writers) writer.join();
    // This one reads what the logs hold at the end.
    Map<String, Numbers> stored = new HashMap<>();
    acknowledged.keySet().forEach(topic -> stored.put(topic, new Numbers()));
    stored.forEach((topic, numbers) -> readers.add(new Reader("the log", topic, numbers)));
    spawn(() -> {
      var consumer = consumer(Map.of());
      consumer.assign(stored.keySet().stream()
          .flatMap(name -> consumer.partitionsFor(name).stream())
          .map(each -> new TopicPartition(each.topic(), each.partition())).toList());
      while (true) {
        for (ConsumerRecord<Integer, Integer> record : consumer.poll(POLL)) {
          if (record.value() < 0 || !stored.get(record.topic()).add(record.value())) {
            fail("the log has an aborted or repeated record: " + record);
          }
        }
      }
    });
    awaitReaders();
    int sent = acknowledged.get(PLAIN).copy().cardinality();
    if (!counts.isEmpty() && counted() != sent) {
      fail("Streams counted " + counted() + " of " + sent);
    }
    int committed = acknowledged.get(TXN).copy().cardinality();
    return sent + " records, and " + committed + " in transactions";
  }

  private void run(String[] arguments) throws Exception {
    try (var file = new FileReader(arguments[0])) {
      client.load(file);
    }
    admin = Admin.create(with(Map.of("default.api.timeout.ms", PATIENCE_MS)));
    holder = transactional("holder");
    writers.add(spawn(this::writePlain));
    writers.add(spawn(this::writeTransactions));
    for (String group : List.of(arguments).subList(2, arguments.length)) {
      switch (group) {
        case "share" -> joinShareGroup();
        case "streams" -> startStreams("streams", arguments[1]);
        case "classic-streams" -> startStreams("classic", arguments[1]);
        default -> joinGroup(group);
      }
    }
    var commands = new BufferedReader(new InputStreamReader(System.in));
    for (String command; (command = commands.readLine()) != null; ) {
      String result = "";
      switch (command) {
        case "elect" -> admin.electLeaders(ElectionType.PREFERRED, null).partitions().get();
        case "step" -> step();
        case "finish" -> result = finish();
        default -> fail("no such command: " + command);
      }
      System.out.println("ok " + result);
    }
  }

  public static void main(String[] arguments) throws InterruptedException {
    spawn(() -> new Load().run(arguments)).join();
    Runtime.getRuntime().halt(0);
  }
}
