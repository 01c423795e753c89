import com.fasterxml.jackson.databind.node.*;
import java.nio.file.*;
import java.util.*;
import org.apache.kafka.common.message.*;
import org.apache.kafka.storage.internals.log.*;

/** Describes the files of a partition directory as Kafka's classes read them, for NAME.expected.json. */
final class LogFiles {
  static ObjectNode describe(Path directory) throws Exception {
    ObjectNode files = Fixtures.object();
    for (String name : Fixtures.list(directory)) {
      Path path = directory.resolve(name);
      ObjectNode json = files.putObject(name).put("sizeInBytes", Files.size(path));
      switch (name.replaceAll(".*\\.", "")) {
        case "log", "checkpoint" -> json.set("batches", Batches.describeAll(Files.readAllBytes(path), true));
        case "index" -> offsetIndex(path, json.putArray("entries"));
        case "timeindex" -> timeIndex(path, json.putArray("entries"));
        case "txnindex" -> {
          try (var index = new TransactionIndex(baseOffset(path), path.toFile())) {
            json.set("entries", aborted(index.allAbortedTxns()));
          }
        }
        case "snapshot" -> producers(path, json.putArray("producers"));
        default -> json.put("text", Files.readString(path));
      }
    }
    return files;
  }

  static ArrayNode aborted(List<AbortedTxn> transactions) {
    ArrayNode entries = Fixtures.JSON.createArrayNode();
    for (AbortedTxn one : transactions)
      entries.add(Fixtures.object("version", 0, "producerId", one.producerId(), "firstOffset", one.firstOffset(),
          "lastOffset", one.lastOffset(), "lastStableOffset", one.lastStableOffset()));
    return entries;
  }

  private static long baseOffset(Path path) {
    return LogFileUtils.offsetFromFile(path.toFile());
  }

  private static void offsetIndex(Path path, ArrayNode entries) throws Exception {
    OffsetIndex index = new OffsetIndex(path.toFile(), baseOffset(path), -1, false);
    for (int i = 0; i < index.entries(); i++)
      entries.add(Fixtures.object("offset", index.entry(i).offset(), "position", index.entry(i).position()));
  }

  private static void timeIndex(Path path, ArrayNode entries) throws Exception {
    TimeIndex index = new TimeIndex(path.toFile(), baseOffset(path), -1, false);
    for (int i = 0; i < index.entries(); i++)
      entries.add(Fixtures.object("timestamp", index.entry(i).timestamp(), "offset", index.entry(i).offset()));
  }

  private static void producers(Path path, ArrayNode producers) throws Exception {
    for (ProducerStateEntry entry : ProducerStateManager.readSnapshot(path.toFile())) {
      var batches = entry.batchMetadata().stream().map(batch -> Fixtures.object("lastSeq", batch.lastSeq(),
          "lastOffset", batch.lastOffset(), "offsetDelta", batch.offsetDelta(), "timestamp", batch.timestamp()));
      OptionalLong open = entry.currentTxnFirstOffset();
      producers.add(Fixtures.object("producerId", entry.producerId(), "producerEpoch", entry.producerEpoch(),
          "coordinatorEpoch", entry.coordinatorEpoch(), "lastTimestamp", entry.lastTimestamp(),
          "firstDataOffset", entry.firstDataOffset(), "lastDataOffset", entry.lastDataOffset(),
          "currentTxnFirstOffset", open.isPresent() ? open.getAsLong() : null, "batches", batches.toList()));
    }
  }
}
