import java.nio.ByteBuffer;
import java.util.*;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.ProducerRecord;

/** Each topic numbers its records from 0. A record's key and value follow from this ID, so readers can verify them. */
class Records {
  static final int HISTORY_BYTES = 4096;
  static final int LIVE_ACCOUNTS = 2_000;
  static final int VERSIONS = 5;

  static ProducerRecord<String, byte[]> of(String topic, long id, Integer partition, Long timestamp) {
    var record = new ProducerRecord<>(topic, partition, timestamp, key(topic, id), value(topic, id));
    record.headers().add("id", ByteBuffer.allocate(8).putLong(id).array());
    return record;
  }

  /** Returns the ID of a record, and reports a violation if its content was altered. */
  static long verified(ConsumerRecord<String, byte[]> record) {
    String topic = record.topic();
    long id = ByteBuffer.wrap(record.headers().lastHeader("id").value()).getLong();
    if (!key(topic, id).equals(record.key()) || !Arrays.equals(value(topic, id), record.value()))
      Workload.say("violation", "altered", topic + "-" + record.partition(), "at offset", record.offset());
    return id;
  }

  /** Each key of accounts is written VERSIONS times, and never again. */
  static String key(String topic, long id) {
    if (!topic.equals("accounts")) return Long.toString(id);
    return Long.toString(id / (LIVE_ACCOUNTS * VERSIONS) * LIVE_ACCOUNTS + id % LIVE_ACCOUNTS);
  }

  static byte[] value(String topic, long id) {
    // The last version is a tombstone. A few keys remain, and must survive every later compaction.
    if (topic.equals("accounts") && id / LIVE_ACCOUNTS % VERSIONS == VERSIONS - 1 && id % 1_000 != 0) return null;
    byte[] value = new byte[topic.equals("history") || topic.equals("events") ? HISTORY_BYTES : 300];
    new SplittableRandom(id * 31 + topic.hashCode()).nextBytes(value);
    return value;
  }
}
