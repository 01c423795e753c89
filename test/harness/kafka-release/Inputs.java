import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.*;
import java.nio.charset.StandardCharsets;
import java.util.*;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.record.internal.*;

/**
 * Generates the JSON input of one case of one message version. Values from the previous recording are kept. A new value
 * depends only on the field's path, so every run generates the same one.
 *
 * <ul>
 *   <li>full: every field differs from its default, and arrays have two elements
 *   <li>all-tags: full, with the tagged fields that were declared after full was recorded
 *   <li>nulls: nullable fields are null, and other arrays are empty
 *   <li>nested-nulls: arrays have one element, whose nullable fields are null
 *   <li>edge: extreme numbers, multi-byte text, and lengths at which a varint grows
 * </ul>
 */
record Inputs(Definition definition, int version, String kind) {
  private static final List<String> EDGE_TEXTS =
      List.of("", "x".repeat(126), "x".repeat(127), "ü".repeat(64), "ключ-键-🔑-é");

  JsonNode complete(JsonNode previous) {
    return struct(definition.spec().get("fields"), previous, definition.name());
  }

  private JsonNode struct(JsonNode fields, JsonNode previous, String path) {
    Map<String, JsonNode> declared = new LinkedHashMap<>();
    for (JsonNode field : fields) {
      String name = field.get("name").asText();
      if (Definition.includes(field.has("versions") ? field.get("versions") : field.get("taggedVersions"), version))
        declared.put(Character.toLowerCase(name.charAt(0)) + name.substring(1), field);
    }
    // Only tagged fields can be added to a released version. Any other new field was renamed, and keeps its value.
    Queue<JsonNode> renamed = new ArrayDeque<>();
    if (previous != null)
      for (var old : previous.properties()) if (!declared.containsKey(old.getKey())) renamed.add(old.getValue());
    ObjectNode struct = Fixtures.object();
    for (String key : declared.keySet()) {
      JsonNode field = declared.get(key);
      JsonNode old = previous == null ? null : previous.get(key);
      // A tagged field with its default value is absent from the JSON. Setting it would change a recorded vector.
      boolean isTagged = Definition.includes(field.path("taggedVersions"), version);
      if (previous != null && old == null && isTagged && !kind.equals("all-tags")) continue;
      if (old == null && !isTagged) old = renamed.poll();
      struct.set(key, value(field, field.get("type").asText(), old, path + "." + key));
    }
    return struct;
  }

  private JsonNode value(JsonNode field, String type, JsonNode old, String path) {
    boolean isElement = path.endsWith("]");
    if (old != null ? old.isNull() : !isElement && isNull(field, type)) return NullNode.instance;
    if (type.startsWith("[]")) {
      ArrayNode array = Fixtures.JSON.createArrayNode();
      int length = old != null ? old.size() : length(type);
      for (int i = 0; i < length; i++)
        array.add(value(field, type.substring(2), old == null ? null : old.get(i), path + "[" + i + "]"));
      return array;
    }
    if (Character.isUpperCase(type.charAt(0))) return struct(members(field, type), old, path);
    return old != null ? old : Fixtures.JSON.valueToTree(scalar(field, type, path));
  }

  private boolean isNull(JsonNode field, String type) {
    boolean hasMembers = Character.isUpperCase(type.replace("[]", "").charAt(0));
    return Definition.includes(field.path("nullableVersions"), version)
        && (kind.equals("nulls") || kind.equals("nested-nulls") && !hasMembers);
  }

  private int length(String type) {
    return switch (kind) {
      case "nulls" -> 0;
      case "nested-nulls" -> 1;
      default -> kind.equals("edge") && type.equals("[]int32") ? 130 : 2;
    };
  }

  private JsonNode members(JsonNode field, String type) {
    if (field.has("fields")) return field.get("fields");
    for (JsonNode common : definition.spec().path("commonStructs"))
      if (common.get("name").asText().equals(type)) return common.get("fields");
    throw new IllegalStateException(definition.name() + " does not declare " + type);
  }

  private Object scalar(JsonNode field, String type, String path) {
    Random random = random(path);
    boolean isEdge = kind.equals("edge");
    String name = field.get("name").asText();
    return switch (type) {
      case "bool" -> field.path("default").asBoolean() == path.contains("[1]");
      case "int8" -> integer(random, 8);
      case "int16" -> !isEdge && name.endsWith("ErrorCode") ? 1 + random.nextInt(120) : integer(random, 16);
      case "int32" -> integer(random, 32);
      case "int64" -> integer(random, isEdge ? 64 : 53);
      case "uint16" -> isEdge ? 0xffff : integer(random, 16);
      case "uint32" -> isEdge ? 0xffffffffL : integer(random, 32);
      case "float64" -> random.nextInt(1 << 20) + 0.25;
      case "uuid" -> (isEdge ? new Uuid(-1, -1) : new Uuid(random.nextLong(), random.nextLong())).toString();
      case "bytes" -> bytes(random, isEdge ? 200 : 7);
      case "records" -> batch(random);
      // The elements of a keyed collection must differ, or Kafka drops the duplicate.
      case "string" -> isEdge && !field.path("mapKey").asBoolean()
          ? EDGE_TEXTS.get(random.nextInt(EDGE_TEXTS.size()))
          : name + "-" + Integer.toHexString(random.nextInt(1 << 24));
      default -> throw new IllegalStateException(path + " has the unknown type " + type + ": add it to Inputs.java");
    };
  }

  private long integer(Random random, int bits) {
    long max = -1L >>> (65 - bits);
    if (kind.equals("edge")) return random.nextBoolean() ? max : ~max;
    return random.nextLong() & max | 1L << (bits - 2);
  }

  private static byte[] batch(Random random) {
    var record = new SimpleRecord(1_750_000_000_000L, bytes(random, 4), bytes(random, 6));
    return Fixtures.bytes(MemoryRecords.withRecords(Compression.NONE, record).buffer());
  }

  static Random random(String path) {
    return new Random(UUID.nameUUIDFromBytes(path.getBytes(StandardCharsets.UTF_8)).getLeastSignificantBits());
  }

  static byte[] bytes(Random random, int length) {
    byte[] bytes = new byte[length];
    random.nextBytes(bytes);
    return bytes;
  }
}
