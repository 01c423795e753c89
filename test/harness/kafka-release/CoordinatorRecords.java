import static org.apache.kafka.coordinator.group.GroupCoordinatorRecordHelpers.*;
import static org.apache.kafka.coordinator.share.ShareCoordinatorRecordHelpers.*;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.nio.ByteBuffer;
import java.util.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.coordinator.common.runtime.*;
import org.apache.kafka.coordinator.group.GroupCoordinatorRecordSerde;
import org.apache.kafka.coordinator.group.OffsetAndMetadata;
import org.apache.kafka.coordinator.share.*;
import org.apache.kafka.coordinator.share.generated.*;
import org.apache.kafka.coordinator.transaction.*;
import org.apache.kafka.server.common.TransactionVersion;

/** Records as-written.ndjson. The coordinators' own factories choose the value version and the tagged fields. */
final class CoordinatorRecords {
  private static final String FILE = "golden/internal/as-written.ndjson";

  static void record() throws Exception {
    List<ObjectNode> lines = new ArrayList<>();
    for (ObjectNode old : Fixtures.readLines(FILE)) {
      String keyName = old.get("keyRecord").asText();
      byte[][] pair = keyName.equals("TransactionLogKey") ? transaction(old)
          : keyName.matches("Share(Snapshot|Update)Key") ? serialize(new ShareCoordinatorRecordSerde(), shareState(old))
          : serialize(new GroupCoordinatorRecordSerde(), group(keyName, old.get("key"), old.get("value")));
      ByteBuffer key = ByteBuffer.wrap(pair[0]);
      ObjectNode line = Fixtures.inputs(old, "name", "note", "keyRecord").put("keyType", key.getShort());
      line.set("key", Definition.ALL.get(keyName).read(key, 0));
      line.putNull("valueVersion").putNull("value");
      if (pair[1] != null) {
        ByteBuffer value = ByteBuffer.wrap(pair[1]);
        short version = value.getShort();
        Definition definition = Definition.ALL.get(keyName.replace("Key", "Value"));
        line.put("valueVersion", version).set("value", definition.read(value, version));
      }
      lines.add(line.put("keyHex", Fixtures.hex(pair[0])).put("valueHex", Fixtures.hex(pair[1])));
    }
    Fixtures.writeLines(FILE, lines);
  }

  private static byte[][] serialize(CoordinatorRecordSerde serde, CoordinatorRecord record) {
    return new byte[][] {serde.serializeKey(record), serde.serializeValue(record)};
  }

  private static CoordinatorRecord group(String keyName, JsonNode key, JsonNode value) {
    String group = key.path(key.has("group") ? "group" : "groupId").asText();
    String member = key.path("memberId").asText();
    String topic = key.path("topic").asText();
    int partition = key.path("partition").asInt();
    int epoch = value.path("epoch").asInt();
    long hash = value.path("metadataHash").asLong();
    return switch (keyName + (value.isNull() ? " tombstone" : "")) {
      case "OffsetCommitKey" -> newOffsetCommitRecord(group, topic, partition, offset(value));
      case "OffsetCommitKey tombstone" -> newOffsetCommitTombstoneRecord(group, topic, partition);
      case "GroupMetadataKey tombstone" -> newGroupMetadataTombstoneRecord(group);
      case "ConsumerGroupMetadataKey" -> newConsumerGroupEpochRecord(group, epoch, hash);
      case "ConsumerGroupMetadataKey tombstone" -> newConsumerGroupEpochTombstoneRecord(group);
      case "ConsumerGroupMemberMetadataKey tombstone" ->
          newConsumerGroupMemberSubscriptionTombstoneRecord(group, member);
      case "ConsumerGroupTargetAssignmentMemberKey" ->
          newConsumerGroupTargetAssignmentRecord(group, member, assignment(value));
      case "ConsumerGroupTargetAssignmentMetadataKey" -> newConsumerGroupTargetAssignmentMetadataRecord(
          group, value.get("assignmentEpoch").asInt(), value.get("assignmentTimestamp").asLong());
      case "ShareGroupMetadataKey" -> newShareGroupEpochRecord(group, epoch, hash);
      case "ShareGroupTargetAssignmentMemberKey" ->
          newShareGroupTargetAssignmentRecord(group, member, assignment(value));
      default -> throw new IllegalArgumentException("no factory for " + keyName + ": add it to this switch");
    };
  }

  private static OffsetAndMetadata offset(JsonNode value) {
    int leaderEpoch = value.path("leaderEpoch").asInt(-1);
    return new OffsetAndMetadata(
        value.get("offset").asLong(),
        leaderEpoch < 0 ? OptionalInt.empty() : OptionalInt.of(leaderEpoch),
        value.get("metadata").asText(),
        value.get("commitTimestamp").asLong(),
        value.has("expireTimestamp") ? OptionalLong.of(value.get("expireTimestamp").asLong()) : OptionalLong.empty(),
        value.has("topicId") ? Uuid.fromString(value.get("topicId").asText()) : Uuid.ZERO_UUID);
  }

  private static Map<Uuid, Set<Integer>> assignment(JsonNode value) {
    Map<Uuid, Set<Integer>> topics = new LinkedHashMap<>();
    for (JsonNode topic : value.get("topicPartitions")) {
      Set<Integer> partitions = new TreeSet<>();
      topic.get("partitions").forEach(partition -> partitions.add(partition.asInt()));
      topics.put(Uuid.fromString(topic.get("topicId").asText()), partitions);
    }
    return topics;
  }

  private static CoordinatorRecord shareState(JsonNode line) throws Exception {
    JsonNode key = line.get("key");
    String group = key.get("groupId").asText();
    Uuid topic = Uuid.fromString(key.get("topicId").asText());
    int partition = key.get("partition").asInt();
    if (line.get("value").isNull()) return newShareStateTombstoneRecord(group, topic, partition);
    Definition definition = Definition.ALL.get(line.get("keyRecord").asText().replace("Key", "Value"));
    var value = definition.fromJson(line.get("value"), line.get("valueVersion").asInt());
    return value instanceof ShareSnapshotValue snapshot
        ? newShareSnapshotRecord(group, topic, partition, ShareGroupOffset.fromRecord(snapshot))
        : newShareUpdateRecord(group, topic, partition, ShareGroupOffset.fromRecord((ShareUpdateValue) value));
  }

  /** The line's name ends with the transaction version, such as TV_2. */
  private static byte[][] transaction(JsonNode line) {
    byte[] key = TransactionLog.keyToBytes(line.get("key").get("transactionalId").asText());
    JsonNode value = line.get("value");
    if (value.isNull()) return new byte[][] {key, null};
    var version = TransactionVersion.valueOf(line.get("name").asText().replaceAll(".*-", ""));
    HashSet<TopicPartition> partitions = new HashSet<>();
    for (JsonNode topic : value.get("transactionPartitions"))
      for (JsonNode id : topic.get("partitionIds"))
        partitions.add(new TopicPartition(topic.get("topic").asText(), id.asInt()));
    var metadata = new TxnTransitMetadata(
        value.get("producerId").asLong(), -1, -1, value.get("producerEpoch").shortValue(), (short) -1,
        value.get("transactionTimeoutMs").asInt(),
        TransactionState.fromId((byte) value.get("transactionStatus").asInt()),
        partitions, value.get("transactionStartTimestampMs").asLong(),
        value.get("transactionLastUpdateTimestampMs").asLong(), version);
    return new byte[][] {key, TransactionLog.valueToBytes(metadata, version)};
  }
}
