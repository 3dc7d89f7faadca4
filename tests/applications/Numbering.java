import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Properties;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.functions.RichMapFunction;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.api.common.state.ValueStateDescriptor;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.operators.AbstractStreamOperator;
import org.apache.flink.streaming.api.operators.OneInputStreamOperator;
import org.apache.flink.streaming.runtime.streamrecord.StreamRecord;

/**
 * A Flink in one process. For each "CUSTOMER ORDER" of the topic orders it writes "CUSTOMER ORDER
 * NUMBER" into the topic numbered, exactly once. The numbers of each customer count from 1.
 */
@SuppressWarnings("serial")
public final class Numbering {
  static final class Count extends RichMapFunction<String, String> {
    @Override
    public String map(String order) throws Exception {
      var count = getRuntimeContext().getState(new ValueStateDescriptor<>("count", Types.INT));
      count.update(count.value() == null ? 1 : count.value() + 1);
      return order + " " + count.value();
    }
  }

  /**
   * After an order of the customer "freeze", the subtask takes one more checkpoint and then blocks.
   * Its sink shares the thread, and so never commits the transaction of that checkpoint.
   */
  static final class Freeze extends AbstractStreamOperator<String>
      implements OneInputStreamOperator<String, String> {
    private boolean isDue;

    @Override
    public void processElement(StreamRecord<String> order) {
      isDue |= order.getValue().startsWith("freeze ");
      output.collect(order);
    }

    @Override
    public void prepareSnapshotPreBarrier(long checkpoint) {
      if (!isDue) return;
      getContainingTask().getMailboxExecutorFactory().createExecutor(0).execute(() -> {
        System.out.println("frozen after checkpoint " + checkpoint + ".");
        Thread.sleep(Long.MAX_VALUE);
      }, "freeze");
    }
  }

  static Configuration settings(Path folder) {
    var settings = new Configuration();
    settings.setString("parallelism.default", "2");
    settings.setString("execution.checkpointing.interval", "2 s");
    settings.setString("execution.checkpointing.min-pause", "2 s");
    settings.setString("execution.checkpointing.dir", "file://" + folder.resolve("checkpoints"));
    settings.setString("execution.checkpointing.num-retained", "1000");
    settings.setString("heartbeat.timeout", "10 min");
    for (var key : new String[] {"rest.bind-address", "jobmanager.bind-host"}) {
      settings.setString(key, "127.0.0.1");
    }
    return settings;
  }

  public static void main(String[] arguments) throws Exception {
    var client = new Properties();
    try (var file = Files.newBufferedReader(Path.of(arguments[0]))) {
      client.load(file);
    }
    var settings = settings(Path.of(arguments[1]));
    // The loss of one node must not fail the job, and a restart would hide that it did.
    settings.setString("restart-strategy.type", client.getProperty("numbering.restarts", "none"));
    if (arguments.length > 2) settings.setString("execution.state-recovery.path", arguments[2]);
    var text = new SimpleStringSchema();
    var source = KafkaSource.<String>builder().setProperties(client)
        .setTopics(client.getProperty("numbering.input", "orders"))
        .setGroupId("numbering").setValueOnlyDeserializer(text).build();
    var sink = KafkaSink.<String>builder().setKafkaProducerConfig(client)
        .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE).setTransactionalIdPrefix("numbering")
        // Flink's default of an hour is above the brokers' transaction.max.timeout.ms.
        .setProperty("transaction.timeout.ms", "900000")
        .setRecordSerializer(KafkaRecordSerializationSchema.<String>builder().setTopic("numbered")
            .setKeySerializationSchema(text).setValueSerializationSchema(text).build())
        .build();
    var flink = StreamExecutionEnvironment.getExecutionEnvironment(settings);
    flink.fromSource(source, WatermarkStrategy.noWatermarks(), "orders")
        .keyBy(order -> order.split(" ")[0], Types.STRING)
        .map(new Count())
        .transform("freeze", Types.STRING, new Freeze())
        .sinkTo(sink);
    flink.execute("numbering");
  }
}
