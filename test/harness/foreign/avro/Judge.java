import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.*;
import java.nio.charset.StandardCharsets;
import java.util.*;
import org.apache.avro.*;
import org.apache.avro.generic.*;
import org.apache.avro.io.*;

/** Answers each line of JSON, a pair of schemas and perhaps a record, with a line that says what Apache Avro makes of it. */
public class Judge {
  static final ObjectMapper JSON = new ObjectMapper();

  record Parsed(Schema schema, String printed) {}

  public static void main(String[] arguments) throws IOException {
    var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    try (var out = new PrintWriter(new BufferedWriter(new OutputStreamWriter(System.out, StandardCharsets.UTF_8)))) {
      for (String line; (line = lines.readLine()) != null; ) out.println(judge(JSON.readTree(line)));
    }
  }

  static ObjectNode judge(JsonNode pair) {
    var answer = JSON.createObjectNode();
    Parsed reader = parse(pair, "reader", answer), writer = parse(pair, "writer", answer);
    parse(pair, "normalized", answer);
    if (reader == null || writer == null) return answer;
    var findings = answer.putArray("findings");
    try {
      var result = SchemaCompatibility.checkReaderWriterCompatibility(reader.schema, writer.schema).getResult();
      for (var finding : result.getIncompatibilities()) findings.add(finding.getType() + " " + finding.getLocation());
    } catch (AvroRuntimeException error) {
      findings.add(error.getMessage().contains("matches multiple fields") ? "AMBIGUOUS_FIELD" : error.toString());
    }
    if (pair.has("record")) {
      try {
        answer.put("json", toJson(writer.schema, HexFormat.of().parseHex(pair.get("record").asText())));
      } catch (IOException | RuntimeException error) {
        answer.put("json", error.toString());
      } catch (StackOverflowError error) {
        answer.put("overflows", true); // It cannot make a decoder where a record contains itself without a union.
      }
    }
    return answer;
  }

  @SuppressWarnings("deprecation")
  static Parsed parse(JsonNode pair, String key, ObjectNode answer) {
    if (!pair.has(key)) return null;
    try {
      var parser = new Schema.Parser();
      var imports = new ArrayList<Schema>();
      for (var text : pair.get("imports")) imports.add(parser.parse(text.asText()));
      var schema = parser.parse(pair.get(key).asText());
      var parsed = new Parsed(schema, schema.toString(imports, false));
      answer.put(key, parsed.printed);
      return parsed;
    } catch (RuntimeException | StackOverflowError error) {
      answer.put(key, "refused").put(key + "Why", error.toString());
      return null;
    }
  }

  static String toJson(Schema schema, byte[] bytes) throws IOException {
    var decoder = DecoderFactory.get().binaryDecoder(bytes, null);
    var value = new GenericDatumReader<Object>(schema).read(null, decoder);
    if (!decoder.isEnd()) throw new IOException("bytes are left");
    var text = new ByteArrayOutputStream();
    var encoder = EncoderFactory.get().jsonEncoder(schema, text);
    new GenericDatumWriter<Object>(schema).write(value, encoder);
    encoder.flush();
    return text.toString(StandardCharsets.UTF_8);
  }
}
