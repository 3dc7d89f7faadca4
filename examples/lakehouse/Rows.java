import java.io.IOException;
import org.apache.iceberg.data.IcebergGenerics;
import org.apache.iceberg.hadoop.HadoopTables;

/** Prints the flights of the Iceberg table in a folder, as CSV. */
public final class Rows {
  public static void main(String[] arguments) throws IOException {
    try (var rows = IcebergGenerics.read(new HadoopTables().load(arguments[0])).build()) {
      for (var row : rows) {
        System.out.printf("%s,%s,%s,%s%n", row.getField("id"), row.getField("origin"),
            row.getField("destination"), row.getField("delay"));
      }
    }
  }
}
