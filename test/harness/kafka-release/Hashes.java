import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.*;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.zip.CRC32;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.security.scram.internals.*;
import org.apache.kafka.common.utils.*;
import org.apache.kafka.common.utils.internals.*;
import org.apache.kafka.server.share.SharePartitionKey;

/** Records hashes.json: partitioner hashes, checksums, coordinator partitions, UUIDs and SCRAM keys. */
final class Hashes {
  static void record() throws Exception {
    ObjectNode file = Fixtures.read("golden/hashes.json").put("kafka", Fixtures.VERSION);
    for (var section : file.properties()) {
      if (!(section.getValue() instanceof ArrayNode rows)) continue;
      for (int i = 0; i < rows.size(); i++)
        rows.set(i, switch (section.getKey()) {
          case "murmur2" -> murmur2(rows.get(i));
          case "crc" -> crc(rows.get(i));
          case "coordinator" -> coordinator(rows.get(i));
          case "shareCoordinator" -> shareCoordinator(rows.get(i));
          case "uuid" -> uuid(rows.get(i));
          case "scram" -> scram(rows.get(i));
          default -> throw new IllegalArgumentException("unknown section " + section.getKey() + " in hashes.json");
        });
    }
    Fixtures.write("golden/hashes.json", file);
  }

  private static ObjectNode murmur2(JsonNode old) {
    int hash = Utils.murmur2(Fixtures.unhex(old.get("keyHex")));
    ObjectNode row = Fixtures.inputs(old, "keyHex").put("murmur2", hash).put("toPositive", Utils.toPositive(hash));
    for (int count : List.of(1, 3, 12, 50, 1000)) row.put("mod" + count, Utils.toPositive(hash) % count);
    return row;
  }

  private static ObjectNode crc(JsonNode old) {
    byte[] bytes = Fixtures.unhex(old.get("hex"));
    CRC32 crc32 = new CRC32();
    crc32.update(bytes);
    return Fixtures.inputs(old, "hex").put("crc32c", Crc32C.compute(bytes, 0, bytes.length))
        .put("crc32", crc32.getValue());
  }

  private static ObjectNode coordinator(JsonNode old) {
    int hash = old.get("id").asText().hashCode();
    ObjectNode row = Fixtures.inputs(old, "id").put("javaHashCode", hash);
    for (int count : List.of(1, 7, 50)) row.put("partitionOf" + count, Utils.abs(hash) % count);
    return row;
  }

  private static ObjectNode shareCoordinator(JsonNode old) {
    String key = SharePartitionKey.asCoordinatorKey(
        old.get("group").asText(), Uuid.fromString(old.get("topicId").asText()), old.get("partition").asInt());
    return Fixtures.inputs(old, "group", "topicId", "partition").put("key", key)
        .put("partitionOf50", Utils.abs(key.hashCode()) % 50);
  }

  private static ObjectNode uuid(JsonNode old) {
    ByteBuffer bytes = ByteBuffer.wrap(Fixtures.unhex(old.get("hex")));
    Uuid uuid = new Uuid(bytes.getLong(), bytes.getLong());
    return Fixtures.inputs(old, "hex").put("text", uuid.toString()).put("javaHashCode", uuid.hashCode());
  }

  private static ObjectNode scram(JsonNode old) throws Exception {
    var formatter = new ScramFormatter(ScramMechanism.forMechanismName(old.get("mechanism").asText()));
    byte[] salted = formatter.saltedPassword(
        old.get("password").asText(), Fixtures.unhex(old.get("saltHex")), old.get("iterations").asInt());
    return Fixtures.inputs(old, "mechanism", "password", "saltHex", "iterations")
        .put("saltedPasswordHex", Fixtures.hex(salted))
        .put("clientKeyHex", Fixtures.hex(formatter.clientKey(salted)))
        .put("storedKeyHex", Fixtures.hex(formatter.storedKey(formatter.clientKey(salted))))
        .put("serverKeyHex", Fixtures.hex(formatter.serverKey(salted)));
  }
}
