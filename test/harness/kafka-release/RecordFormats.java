import com.fasterxml.jackson.databind.node.ObjectNode;
import java.nio.ByteBuffer;
import java.util.*;
import java.util.function.*;
import org.apache.kafka.common.record.internal.*;
import org.apache.kafka.common.utils.*;
import org.apache.kafka.common.utils.internals.*;

/** Records golden/records: valid batches, corrupt batches and varints. */
final class RecordFormats {
  static void record() throws Exception {
    for (String name : Fixtures.list(Fixtures.in("golden/records"))) {
      List<ObjectNode> lines = new ArrayList<>();
      for (ObjectNode old : Fixtures.readLines("golden/records/" + name))
        lines.add(switch (name) {
          case "corrupt.ndjson" -> corrupt(old);
          case "varints.ndjson" -> old.has("value") ? writeVarints(old) : readVarints(old);
          default -> batches(old);
        });
      Fixtures.writeLines("golden/records/" + name, lines);
    }
  }

  private static ObjectNode batches(ObjectNode old) throws Exception {
    byte[] bytes = Batches.rebuildAll(Fixtures.unhex(old.get("hex")));
    ObjectNode line = Fixtures.inputs(old, "name", "note").set("batches", Batches.describeAll(bytes, false));
    return line.put("hex", Fixtures.hex(bytes));
  }

  /** "fails" is the step at which Kafka's reader throws, or null. */
  private static ObjectNode corrupt(ObjectNode old) {
    ObjectNode line = Fixtures.inputs(old, "name", "note", "hex").putNull("fails");
    String step = "batches";
    int batches = 0;
    int records = 0;
    try {
      for (RecordBatch batch : Batches.read(Fixtures.unhex(old.get("hex")))) {
        batches++;
        step = "crc";
        batch.ensureValid();
        step = "records";
        try (var iterator = batch.streamingIterator(BufferSupplier.NO_CACHING)) {
          for (; iterator.hasNext(); records++) iterator.next();
        }
        step = "batches";
      }
    } catch (RuntimeException e) {
      line.put("fails", step).put("exception", e.getClass().getSimpleName()).put("message", e.getMessage());
    }
    return line.put("batchesRead", batches).put("recordsRead", records);
  }

  private static ObjectNode writeVarints(ObjectNode old) {
    long value = Long.parseLong(old.get("value").asText());
    ObjectNode line = Fixtures.inputs(old, "value").put("varlong", written(to -> ByteUtils.writeVarlong(value, to)));
    if (value != (int) value) return line;
    line.put("varint", written(to -> ByteUtils.writeVarint((int) value, to)));
    return line.put("unsignedVarint", written(to -> ByteUtils.writeUnsignedVarint((int) value, to)));
  }

  private static String written(Consumer<ByteBuffer> writer) {
    ByteBuffer buffer = ByteBuffer.allocate(10);
    writer.accept(buffer);
    return Fixtures.hex(Fixtures.bytes(buffer.flip()));
  }

  private static ObjectNode readVarints(ObjectNode old) {
    ObjectNode line = Fixtures.inputs(old, "bytes");
    read(line, "unsignedVarint", ByteUtils::readUnsignedVarint);
    read(line, "varint", ByteUtils::readVarint);
    read(line, "varlong", ByteUtils::readVarlong);
    return line;
  }

  private static void read(ObjectNode line, String kind, ToLongFunction<ByteBuffer> reader) {
    ByteBuffer buffer = ByteBuffer.wrap(Fixtures.unhex(line.get("bytes")));
    try {
      line.put(kind, Long.toString(reader.applyAsLong(buffer))).put(kind + "BytesUsed", buffer.position());
    } catch (RuntimeException e) {
      line.put(kind + "Error", e.getClass().getSimpleName());
    }
  }
}
