import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.*;
import org.apache.kafka.common.record.internal.ControlRecordType;

/** Records every version of the records in internal topics, control batches and producer snapshots. */
final class InternalRecords {
  static void record() throws Exception {
    topic("consumer-offsets", "__consumer_offsets", "group-coordinator");
    topic("transaction-state", "__transaction_state", "transaction-coordinator");
    topic("share-group-state", "__share_group_state", "share-coordinator");
    for (String name : List.of("consumer-protocol", "version-prefixed", "producer-snapshot")) standalone(name, true);
    standalone("control-records", false);
    CoordinatorRecords.record();
  }

  /** A key starts with the record type, and a value with its version. */
  private static void topic(String name, String topic, String module) throws Exception {
    String file = "golden/internal/" + name + ".ndjson";
    List<ObjectNode> previous = Fixtures.readLines(file);
    List<ObjectNode> lines = new ArrayList<>();
    for (Definition definition : Definition.ALL.values()) {
      if (!definition.module().equals(module)) continue;
      boolean isKey = definition.name().endsWith("Key");
      int type = definition.spec().get("apiKey").asInt();
      String record = definition.name().replaceAll("(Key|Value)$", "").replaceAll("(?<=[a-z])(?=[A-Z])", "_");
      ObjectNode head = Fixtures.object(
          "topic", topic, "record", record.toUpperCase(Locale.ROOT), "part", isKey ? "key" : "value", "type", type);
      for (int version : definition.versions())
        lines.addAll(Vectors.record(definition, version, previous, head, Fixtures.int16(isKey ? type : version)));
    }
    Fixtures.writeLines(file, lines);
  }

  /** Records the structures that the file already contains. */
  private static void standalone(String name, boolean hasVersionPrefix) throws Exception {
    String file = "golden/internal/" + name + ".ndjson";
    List<ObjectNode> previous = Fixtures.readLines(file);
    List<ObjectNode> lines = new ArrayList<>();
    for (String structure : previous.stream().map(line -> line.get("name").asText()).distinct().toList()) {
      if (structure.startsWith("ControlRecordKey.")) continue;
      Definition definition = Definition.ALL.get(structure);
      for (int version : definition.versions()) {
        String prefix = hasVersionPrefix ? Fixtures.int16(version) : "";
        lines.addAll(Vectors.record(definition, version, previous, Fixtures.object(), prefix));
      }
    }
    if (name.equals("control-records"))
      for (ControlRecordType type : ControlRecordType.values())
        if (type != ControlRecordType.UNKNOWN) lines.add(controlKey(type));
    Fixtures.writeLines(file, lines);
  }

  private static ObjectNode controlKey(ControlRecordType type) {
    short version = type.recordKey().getShort();
    JsonNode json = Fixtures.object("version", version, "type", type.type());
    return Fixtures.object("name", "ControlRecordKey." + type, "version", version, "flexible", false, "case", "key",
        "json", json, "hex", Fixtures.hex(Fixtures.bytes(type.recordKey())));
  }
}
