// Reads schemas with the parsers of Java's serializers. Each line is a request of java.py in JSON.

import com.fasterxml.jackson.annotation.JsonAutoDetect.Visibility;
import com.fasterxml.jackson.annotation.PropertyAccessor;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.squareup.wire.schema.Location;
import com.squareup.wire.schema.internal.parser.ProtoParser;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import org.apache.avro.Schema;
import org.apache.avro.SchemaNormalization;

public class Judge {
  static Object read(JsonNode request) {
    String text = request.get("text").asText();
    if (request.get("format").asText().equals("PROTOBUF")) {
      return ProtoParser.Companion.parse(Location.get(""), text);
    }
    // Confluent's client does not validate the defaults of a schema that it reads.
    Schema.Parser parser = new Schema.Parser().setValidateDefaults(false);
    for (JsonNode reference : request.get("references")) parser.parse(reference.asText());
    Schema schema = parser.parse(text);
    return Map.of(
        "text", schema.toString(), "canonical", SchemaNormalization.toParsingForm(schema));
  }

  public static void main(String[] arguments) throws IOException {
    ObjectMapper json = new ObjectMapper()
        .setVisibility(PropertyAccessor.ALL, Visibility.NONE)
        .setVisibility(PropertyAccessor.FIELD, Visibility.ANY);
    var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line; (line = lines.readLine()) != null;) {
      Object response;
      try {
        response = read(json.readTree(line));
      } catch (RuntimeException refusal) {
        response = Map.of("error", refusal.toString());
      }
      System.out.write(json.writeValueAsBytes(response));
      System.out.println();
    }
  }
}
