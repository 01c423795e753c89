import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.*;
import java.io.File;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.*;
import java.util.stream.IntStream;
import java.util.zip.*;
import org.apache.kafka.common.protocol.*;
import org.apache.kafka.common.protocol.types.RawTaggedField;

/** A message definition from Kafka's jars, with the class and the JSON converter that Kafka generated from it. */
record Definition(String module, ObjectNode spec) {
  static final SortedMap<String, Definition> ALL = new TreeMap<>();
  private static final Map<String, String> CLASSES = new HashMap<>();

  static {
    for (String jar : System.getProperty("java.class.path").split(File.pathSeparator)) {
      String name = new File(jar).getName();
      if (!name.startsWith("kafka-")) continue;
      try (ZipFile zip = new ZipFile(jar)) {
        for (ZipEntry entry : Collections.list(zip.entries())) {
          String path = entry.getName();
          if (path.endsWith("JsonConverter.class") && !path.contains("$")) {
            String type = path.replace("JsonConverter.class", "").replace('/', '.');
            CLASSES.put(type.substring(type.lastIndexOf('.') + 1), type);
          } else if (path.matches("(common/)?(message|metadata)/\\w+\\.json")) {
            ObjectNode spec = (ObjectNode) Fixtures.JSON.readTree(zip.getInputStream(entry));
            ALL.put(spec.get("name").asText(), new Definition(name.replaceAll("^kafka-|-\\d.*", ""), spec));
          }
        }
      } catch (IOException e) {
        throw new IllegalStateException("cannot read " + jar, e);
      }
    }
  }

  /** Whether a range such as "3", "0-2", "1+" or "none" includes the version. */
  static boolean includes(JsonNode range, int version) {
    String text = range.asText();
    if (text.isEmpty() || text.equals("none")) return false;
    String[] ends = text.split("[-+]");
    return version >= Integer.parseInt(ends[0])
        && (text.endsWith("+") || version <= Integer.parseInt(ends[ends.length - 1]));
  }

  String name() {
    return spec.get("name").asText();
  }

  List<Integer> versions() {
    return IntStream.range(0, 256).filter(v -> includes(spec.get("validVersions"), v)).boxed().toList();
  }

  boolean isFlexible(int version) {
    return includes(spec.path("flexibleVersions"), version);
  }

  private Class<?> generated(String suffix) throws ClassNotFoundException {
    return Class.forName(CLASSES.getOrDefault(name() + "Data", CLASSES.get(name())) + suffix);
  }

  ApiMessage create() throws Exception {
    return (ApiMessage) generated("").getConstructor().newInstance();
  }

  ApiMessage fromJson(JsonNode json, int version) throws Exception {
    var read = generated("JsonConverter").getMethod("read", JsonNode.class, short.class);
    return (ApiMessage) read.invoke(null, Fixtures.JSON.readTree(json.toString()), (short) version);
  }

  JsonNode toJson(Message message, int version) throws Exception {
    var write = generated("JsonConverter").getMethod("write", generated(""), short.class);
    return (JsonNode) write.invoke(null, message, (short) version);
  }

  ApiMessage decode(ByteBuffer bytes, int version) throws Exception {
    ApiMessage message = create();
    message.read(new ByteBufferAccessor(bytes), (short) version);
    return message;
  }

  JsonNode read(ByteBuffer bytes, int version) throws Exception {
    return toJson(decode(bytes, version), version);
  }

  static byte[] encode(Message message, int version) {
    return Fixtures.bytes(MessageUtil.toByteBufferAccessor(message, (short) version).buffer());
  }

  /** Sets "json" and "hex" of a line. Without an input, the message has its defaults. */
  ObjectNode record(ObjectNode line, JsonNode input, int version, String prefixHex) throws Exception {
    ApiMessage message = input == null ? create() : fromJson(input, version);
    for (JsonNode field : line.path("unknownTags")) {
      byte[] data = Fixtures.unbase64(field.get("base64"));
      message.unknownTaggedFields().add(new RawTaggedField(field.get("tag").asInt(), data));
    }
    byte[] bytes = encode(message, version);
    if (!Arrays.equals(bytes, encode(decode(ByteBuffer.wrap(bytes), version), version)))
      throw new IllegalStateException(name() + " version " + version + " does not survive a round trip");
    line.set("json", withRecords(toJson(message, version), input));
    return line.put("hex", prefixHex + Fixtures.hex(bytes));
  }

  /** Kafka's converter prints record batches as empty bytes, so they are copied from the input. */
  private static JsonNode withRecords(JsonNode json, JsonNode input) {
    if (input == null) return json;
    if (json instanceof BinaryNode binary && binary.binaryValue().length == 0) return input;
    if (json instanceof ArrayNode array)
      for (int i = 0; i < array.size(); i++) withRecords(array.get(i), input.get(i));
    if (json instanceof ObjectNode object)
      object.properties().forEach(field -> field.setValue(withRecords(field.getValue(), input.get(field.getKey()))));
    return json;
  }
}
