import com.fasterxml.jackson.core.json.JsonReadFeature;
import com.fasterxml.jackson.databind.*;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.node.*;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.*;
import java.util.*;

/** Reads the previous recording from the directory "in", and writes the new one to "out". Both are uncompressed. */
final class Fixtures {
  static final ObjectMapper JSON = JsonMapper.builder().enable(JsonReadFeature.ALLOW_JAVA_COMMENTS).build();
  static final String VERSION = build("version");

  /** A property of the Kafka build on the class path. */
  static String build(String key) {
    try (var stream = Fixtures.class.getResourceAsStream("/kafka/kafka-version.properties")) {
      Properties properties = new Properties();
      properties.load(stream);
      return properties.getProperty(key);
    } catch (IOException e) {
      throw new IllegalStateException("cannot read Kafka's version", e);
    }
  }

  static Path in(String file) {
    return Path.of("in", file);
  }

  static Path out(String file) throws IOException {
    Path path = Path.of("out", file);
    Files.createDirectories(path.getParent());
    return path;
  }

  static List<String> list(Path directory) throws IOException {
    try (var files = Files.list(directory)) {
      return files.map(path -> path.getFileName().toString()).sorted().toList();
    }
  }

  static ObjectNode read(String file) throws IOException {
    return (ObjectNode) JSON.readTree(in(file).toFile());
  }

  static List<ObjectNode> readLines(String file) throws IOException {
    List<ObjectNode> lines = new ArrayList<>();
    if (Files.exists(in(file)))
      for (String line : Files.readAllLines(in(file))) lines.add((ObjectNode) JSON.readTree(line));
    return lines;
  }

  static void write(String file, JsonNode value) throws IOException {
    Files.writeString(out(file), value.toPrettyString() + "\n");
  }

  static void writeLines(String file, List<ObjectNode> lines) throws IOException {
    Files.write(out(file), lines.stream().map(JsonNode::toString).toList());
  }

  /** An object from alternating keys and values. */
  static ObjectNode object(Object... pairs) {
    ObjectNode node = JSON.createObjectNode();
    for (int i = 0; i < pairs.length; i += 2) node.set((String) pairs[i], JSON.valueToTree(pairs[i + 1]));
    return node;
  }

  /** Copies the inputs of a line, so that no previous output can survive in the new recording. */
  static ObjectNode inputs(JsonNode line, String... keys) {
    return ((ObjectNode) line).deepCopy().retain(keys);
  }

  static byte[] bytes(ByteBuffer buffer) {
    if (buffer == null) return null;
    byte[] bytes = new byte[buffer.remaining()];
    buffer.duplicate().get(bytes);
    return bytes;
  }

  static String hex(byte[] bytes) {
    return bytes == null ? null : HexFormat.of().formatHex(bytes);
  }

  static byte[] unhex(JsonNode text) {
    return HexFormat.of().parseHex(text.asText());
  }

  static byte[] unbase64(JsonNode text) {
    return text.isNull() ? null : Base64.getDecoder().decode(text.asText());
  }

  static String int16(int value) {
    return HexFormat.of().toHexDigits((short) value);
  }
}
