import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.*;

/** Records the cases of one message version: those of the previous recording, or all cases if it has none. */
final class Vectors {
  private static final List<String> CASES = List.of("defaults", "full", "nulls", "nested-nulls", "edge");

  /** Each line starts with the fields of {@code head}, and its bytes with {@code prefixHex}. */
  static List<ObjectNode> record(
      Definition definition, int version, List<ObjectNode> previous, ObjectNode head, String prefixHex)
      throws Exception {
    List<ObjectNode> cases = new ArrayList<>(previous.stream()
        .filter(line -> line.get("name").asText().equals(definition.name()) && line.get("version").asInt() == version)
        .toList());
    boolean isNew = cases.isEmpty();
    if (isNew) cases = newCases(definition, version);
    else if (find(cases, "all-tags").isEmpty())
      find(cases, "full").map(full -> full.deepCopy().put("case", "all-tags")).ifPresent(cases::add);
    List<ObjectNode> lines = new ArrayList<>();
    Set<JsonNode> seen = new HashSet<>();
    for (ObjectNode old : cases) {
      ObjectNode line = head.deepCopy().put("name", definition.name()).put("version", version);
      line.put("flexible", definition.isFlexible(version)).setAll(Fixtures.inputs(old, "case", "unknownTags"));
      String kind = old.get("case").asText();
      boolean hasInput = !kind.equals("defaults") && !kind.equals("unknown-tags");
      try {
        JsonNode input = hasInput ? new Inputs(definition, version, kind).complete(old.get("json")) : null;
        definition.record(line, input, version, prefixHex);
      } catch (Exception e) {
        throw new IllegalStateException("Kafka rejects the input of " + line + ": correct or delete that line", e);
      }
      if (seen.add(line.get("hex")) || !isNew && !kind.equals("all-tags")) lines.add(line);
    }
    return lines;
  }

  private static Optional<ObjectNode> find(List<ObjectNode> cases, String kind) {
    return cases.stream().filter(line -> line.get("case").asText().equals(kind)).findFirst();
  }

  private static List<ObjectNode> newCases(Definition definition, int version) {
    List<ObjectNode> cases = new ArrayList<>(CASES.stream().map(kind -> Fixtures.object("case", kind)).toList());
    if (definition.isFlexible(version)) {
      Random random = Inputs.random(definition.name());
      var tags = List.of(
          Fixtures.object("tag", 110, "base64", Inputs.bytes(random, 3)),
          Fixtures.object("tag", 300, "base64", Inputs.bytes(random, 130)));
      cases.add(Fixtures.object("case", "unknown-tags", "unknownTags", tags));
    }
    return cases;
  }
}
