import com.fasterxml.jackson.databind.node.*;
import java.nio.ByteBuffer;
import java.util.*;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.common.record.internal.*;
import org.apache.kafka.common.record.internal.Record;
import org.apache.kafka.common.utils.*;
import org.apache.kafka.common.utils.internals.*;

/** Reads record batches with Kafka's reader, and writes their contents again with Kafka's builder. */
final class Batches {
  private static final Map<String, String> CONTROL_VALUES = Map.of(
      "LEADER_CHANGE", "LeaderChangeMessage", "SNAPSHOT_HEADER", "SnapshotHeaderRecord",
      "SNAPSHOT_FOOTER", "SnapshotFooterRecord", "KRAFT_VERSION", "KRaftVersionRecord", "KRAFT_VOTERS", "VotersRecord");

  static Iterable<MutableRecordBatch> read(byte[] bytes) {
    return MemoryRecords.readableRecords(ByteBuffer.wrap(bytes.clone())).batches();
  }

  static byte[] rebuildAll(byte[] bytes) {
    var all = new java.io.ByteArrayOutputStream();
    for (MutableRecordBatch batch : read(bytes)) all.writeBytes(Fixtures.bytes(rebuild(batch).buffer()));
    return all.toByteArray();
  }

  static MemoryRecords rebuild(MutableRecordBatch batch) {
    batch.ensureValid();
    ByteBuffer buffer = ByteBuffer.allocate(1024);
    TimestampType timestampType = batch.timestampType();
    if (!batch.iterator().hasNext()) {
      DefaultRecordBatch.writeEmptyHeader(buffer, batch.magic(), batch.producerId(), batch.producerEpoch(),
          batch.baseSequence(), batch.baseOffset(), batch.lastOffset(), batch.partitionLeaderEpoch(), timestampType,
          batch.maxTimestamp(), batch.isTransactional(), batch.isControlBatch());
      return MemoryRecords.readableRecords(buffer.flip());
    }
    boolean isAppendTime = timestampType == TimestampType.LOG_APPEND_TIME;
    var builder = new MemoryRecordsBuilder(new ByteBufferOutputStream(buffer), batch.magic(),
        Compression.of(batch.compressionType()).build(), timestampType, batch.baseOffset(),
        isAppendTime ? batch.maxTimestamp() : -1, batch.producerId(), batch.producerEpoch(), batch.baseSequence(),
        batch.isTransactional(), batch.isControlBatch(), batch.partitionLeaderEpoch(), Integer.MAX_VALUE,
        batch.deleteHorizonMs().orElse(-1));
    // With log append time, the reader hides the timestamps that the records store.
    if (isAppendTime) batch.setMaxTimestamp(TimestampType.CREATE_TIME, batch.maxTimestamp());
    for (Record record : batch) {
      if (batch.isControlBatch()) builder.appendControlRecordWithOffset(record.offset(), new SimpleRecord(record));
      else builder.appendWithOffset(record.offset(), new SimpleRecord(record));
    }
    if (batch.magic() >= 2) builder.overrideLastOffset(batch.lastOffset());
    return builder.build();
  }

  static ArrayNode describeAll(byte[] bytes, boolean withPositions) throws Exception {
    ArrayNode batches = Fixtures.JSON.createArrayNode();
    int position = 0;
    for (MutableRecordBatch batch : read(bytes)) {
      batch.ensureValid();
      ObjectNode json = batches.addObject();
      if (withPositions) json.put("position", position);
      json.setAll(Fixtures.object("magic", batch.magic(), "sizeInBytes", batch.sizeInBytes(),
          "baseOffset", batch.baseOffset(), "lastOffset", batch.lastOffset(), "maxTimestamp", batch.maxTimestamp(),
          "compression", batch.compressionType().name, "timestampType", batch.timestampType().name,
          "crc", batch.checksum()));
      if (batch instanceof DefaultRecordBatch v2)
        json.setAll(header(v2, ByteBuffer.wrap(bytes).slice(position, batch.sizeInBytes())));
      ArrayNode records = json.putArray("records");
      for (Record record : batch) records.add(describe(batch, record));
      position += batch.sizeInBytes();
    }
    return batches;
  }

  /** Kafka has no accessors for some header fields, so they are read at their positions in the batch format. */
  private static ObjectNode header(DefaultRecordBatch batch, ByteBuffer raw) {
    ObjectNode json = Fixtures.object("batchLength", raw.getInt(8),
        "partitionLeaderEpoch", batch.partitionLeaderEpoch(),
        "attributes", raw.getShort(21), "lastOffsetDelta", raw.getInt(23), "baseTimestampRaw", raw.getLong(27),
        "baseTimestamp", batch.baseTimestamp(), "producerId", batch.producerId(),
        "producerEpoch", batch.producerEpoch(), "baseSequence", batch.baseSequence(),
        "lastSequence", batch.lastSequence(), "recordCount", batch.countOrNull(),
        "transactional", batch.isTransactional(), "control", batch.isControlBatch());
    batch.deleteHorizonMs().ifPresent(horizon -> json.put("deleteHorizonMs", horizon));
    return json;
  }

  private static ObjectNode describe(RecordBatch batch, Record record) throws Exception {
    ObjectNode json = Fixtures.object("offset", record.offset(), "timestamp", record.timestamp(),
        "key", Fixtures.bytes(record.key()), "value", Fixtures.bytes(record.value()));
    if (batch.magic() < 2) return json;
    ArrayNode headers = json.put("sequence", record.sequence()).putArray("headers");
    for (Header header : record.headers()) headers.add(Fixtures.object("key", header.key(), "value", header.value()));
    if (!batch.isControlBatch()) return json;
    ControlRecordType type = ControlRecordType.parse(record.key());
    short version = record.value().getShort();
    Object value = CONTROL_VALUES.containsKey(type.name())
        ? Definition.ALL.get(CONTROL_VALUES.get(type.name())).read(record.value(), version)
        : Fixtures.object(
            "version", version, "coordinatorEpoch", EndTransactionMarker.deserialize(record).coordinatorEpoch());
    return json.set("controlRecord", Fixtures.object("type", type.name(), "typeId", type.type(), "value", value));
  }
}
