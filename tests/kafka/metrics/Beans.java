import java.io.PrintWriter;
import java.lang.management.ManagementFactory;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Arrays;
import java.util.Set;
import javax.management.Attribute;
import javax.management.JMException;
import javax.management.MBeanAttributeInfo;
import javax.management.MBeanServer;
import javax.management.ObjectName;

/** A Java agent. Who connects to its port gets a line for each attribute of Kafka's MBeans. */
public final class Beans {
    /** Of a meter or a histogram. The others only say the same in another way. */
    private static final Set<String> WANTED =
            Set.of("Value", "Count", "OneMinuteRate", "50thPercentile", "99thPercentile");

    private Beans() {}

    public static void premain(String port) throws Exception {
        var server = new ServerSocket(Integer.parseInt(port), 5, InetAddress.getLoopbackAddress());
        var thread = new Thread(() -> serve(server));
        thread.setDaemon(true);
        thread.start();
    }

    private static void serve(ServerSocket server) {
        MBeanServer beans = ManagementFactory.getPlatformMBeanServer();
        while (true) {
            try (Socket peer = server.accept(); var out = new PrintWriter(peer.getOutputStream())) {
                for (ObjectName bean : beans.queryNames(new ObjectName("*kafka*:*"), null)) {
                    print(beans, bean, out);
                }
                out.println("end");
            } catch (Exception failure) {
                failure.printStackTrace();
            }
        }
    }

    private static void print(MBeanServer beans, ObjectName bean, PrintWriter out) {
        try {
            String[] names = Arrays.stream(beans.getMBeanInfo(bean).getAttributes())
                    .map(MBeanAttributeInfo::getName)
                    .filter(name -> bean.getKeyProperty("name") == null || WANTED.contains(name))
                    .toArray(String[]::new);
            for (Attribute each : beans.getAttributes(bean, names).asList()) {
                String value = String.valueOf(each.getValue()).replace('\n', ' ');
                out.println(bean + "\t" + each.getName() + "\t" + value);
            }
        } catch (JMException removed) {
            // Its partition or connection has gone since the query.
        }
    }
}
