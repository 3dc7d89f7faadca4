import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.lang.reflect.InvocationTargetException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.quota.ClientQuotaAlteration;
import org.apache.kafka.common.quota.ClientQuotaEntity;
import org.apache.kafka.common.quota.ClientQuotaFilter;
import org.apache.kafka.common.quota.ClientQuotaFilterComponent;
import org.apache.kafka.common.utils.Exit;
import org.apache.kafka.common.utils.Utils;

/**
 * Runs Kafka's command-line tools one after the other in one process, since most of a tool's time
 * is the start of its JVM: Tools BOOTSTRAP [CLIENT_PROPERTIES]. Each line of the input is {"class",
 * "arguments", "input"}; a line of the output is {"out", "err", "status"}.
 */
public final class Tools {
  /** Stands for the end of the process: an Error, since most tools catch exceptions. */
  private static final class Exited extends Error {
    private static final long serialVersionUID = 1;

    Exited() {
      super(null, null, false, false);
    }
  }

  /** What tools print. It outlives them, though some close it. */
  private static final class Screen extends PrintStream {
    private final ByteArrayOutputStream bytes;

    private Screen(ByteArrayOutputStream bytes) {
      super(bytes, true, StandardCharsets.UTF_8);
      this.bytes = bytes;
    }

    static Screen open() {
      return new Screen(new ByteArrayOutputStream());
    }

    @Override
    public void close() {
      flush();
    }

    String take() {
      flush();
      String text = bytes.toString(StandardCharsets.UTF_8);
      bytes.reset();
      return text;
    }
  }

  // A quota of a user that nobody is.
  private static final String MARK = "producer_byte_rate";
  private static final ClientQuotaEntity MARKED =
      new ClientQuotaEntity(Map.of(ClientQuotaEntity.USER, "settled"));
  private static final ClientQuotaFilter MARKED_ONLY = ClientQuotaFilter.containsOnly(
      List.of(ClientQuotaFilterComponent.ofEntity(ClientQuotaEntity.USER, "settled")));

  private final List<Runnable> hooks = new ArrayList<>();
  private double marks;
  private final Screen out = Screen.open();
  private final Screen err = Screen.open();
  private Map<String, Object> answer;

  /** Only the first end counts: some tools catch even errors, print them and end once more. */
  private void end(int status) {
    hooks.forEach(Runnable::run);
    hooks.clear();
    String printed = out.take();
    String complained = err.take();
    if (answer == null) {
      answer = Map.of("out", printed, "err", complained, "status", status);
    }
  }

  private Map<String, Object> run(JsonNode command) throws ReflectiveOperationException {
    List<String> arguments = new ArrayList<>();
    command.get("arguments").forEach(argument -> arguments.add(argument.asText()));
    System.setIn(new ByteArrayInputStream(
        command.get("input").asText().getBytes(StandardCharsets.UTF_8)));
    answer = null;
    int status = 0;
    try {
      Class.forName(command.get("class").asText()).getMethod("main", String[].class)
          .invoke(null, (Object) arguments.toArray(new String[0]));
    } catch (InvocationTargetException thrown) {
      if (!(thrown.getCause() instanceof Exited)) {
        thrown.getCause().printStackTrace();
        status = 1;
      }
    }
    end(status);
    return answer;
  }

  /**
   * Waits until the broker knows every change that the controller has answered. It takes them
   * over one after the other: once a second change is seen that was asked for after a first one was
   * seen, all that came before the first has reached every part of the broker.
   */
  private void settle(Admin admin) throws Exception {
    for (int half = 0; half < 2; half++) {
      double mark = ++marks;
      admin.alterClientQuotas(List.of(new ClientQuotaAlteration(MARKED,
          List.of(new ClientQuotaAlteration.Op(MARK, mark))))).all().get();
      while (admin.describeClientQuotas(MARKED_ONLY).entities().get().getOrDefault(MARKED, Map.of())
          .getOrDefault(MARK, 0.0) != mark) {
        Thread.sleep(1);
      }
    }
  }

  public static void main(String[] arguments) throws Exception {
    PrintStream answers = System.out;
    BufferedReader commands =
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    Tools tools = new Tools();
    // Set once and before any tool is loaded: Scala keeps the streams that it finds first.
    System.setOut(tools.out);
    System.setErr(tools.err);
    Exit.setExitProcedure((status, message) -> {
      tools.end(status);
      throw new Exited();
    });
    Exit.setShutdownHookAdder((name, hook) -> tools.hooks.add(hook));
    ObjectMapper json = new ObjectMapper();
    Properties settings = arguments.length > 1 ? Utils.loadProps(arguments[1]) : new Properties();
    settings.put("bootstrap.servers", arguments[0]);
    try (Admin admin = Admin.create(settings)) {
      for (String line = commands.readLine(); line != null; line = commands.readLine()) {
        tools.settle(admin);
        answers.println(json.writeValueAsString(tools.run(json.readTree(line))));
        answers.flush();
      }
    }
  }
}
