import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.serialization.*;

/** Consumer groups, the share group, and consumers that read whole topics. */
class Readers {
  static final Duration POLL = Duration.ofMillis(250);
  static final int OUTDATED_END_SECONDS = 90;
  /** By group and partition: the highest offset whose commit was confirmed. */
  static final Map<String, Long> COMMITTED = new ConcurrentHashMap<>();

  static KafkaConsumer<String, byte[]> open(Object... pairs) throws IOException {
    Properties settings = Workload.settings("app", pairs);
    settings.putAll(Map.of("isolation.level", "read_committed", "enable.auto.commit", "false"));
    settings.putAll(Map.of("auto.offset.reset", "earliest", "max.poll.records", "2000"));
    return new KafkaConsumer<>(settings, new StringDeserializer(), new ByteArrayDeserializer());
  }

  static void report(String reader, ConsumerRecord<String, byte[]> record) {
    Workload.say("read", reader, record.topic(), Records.verified(record), record.partition(), record.offset());
  }

  /** One member of a group, which leaves after a few minutes. */
  static void consume(String topic, String group, String protocol) throws Exception {
    try (var consumer = open("group.id", group, "group.protocol", protocol)) {
      consumer.subscribe(List.of(topic));
      for (var life = Workload.Lifetime.seconds(150); life.remains(); Thread.sleep(250)) {
        var records = consumer.poll(POLL);
        for (var record : records) report("group", record);
        if (records.isEmpty()) continue;
        // Before the commit, which would hide the loss of an earlier one.
        checkCommitted(consumer, group, records.partitions());
        consumer.commitSync(records.nextOffsets());
        records.nextOffsets().forEach((partition, at) -> COMMITTED.merge(group + ":" + partition, at.offset(), Math::max));
      }
    }
  }

  /** A lost commit only makes the group read records again, which the ledger allows. */
  static void checkCommitted(KafkaConsumer<String, byte[]> consumer, String group, Set<TopicPartition> partitions) {
    Map<String, Long> before = new HashMap<>(COMMITTED);
    consumer.committed(partitions).forEach((partition, at) -> {
      long expected = before.getOrDefault(group + ":" + partition, -1L), found = at == null ? -1 : at.offset();
      if (found < expected) Workload.say("violation", "offsets", group, partition, "is at", found, "after a commit of", expected);
    });
    Workload.say("checked", "offsets");
  }

  /** One member of the share group. It releases every twentieth job once. */
  static void work() throws Exception {
    var settings = Workload.settings("app", "group.id", "app-workers", "share.acknowledgement.mode", "explicit");
    try (var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new ByteArrayDeserializer())) {
      consumer.subscribe(List.of("jobs"));
      for (var life = Workload.Lifetime.seconds(200); life.remains(); Thread.sleep(100)) {
        List<ConsumerRecord<String, byte[]>> accepted = new ArrayList<>();
        for (var job : consumer.poll(POLL)) {
          long id = Records.verified(job);
          short count = job.deliveryCount().orElseThrow();
          boolean isReleased = id % 20 == 0 && count == 1;
          consumer.acknowledge(job, isReleased ? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT);
          Workload.say("delivered", id, count);
          if (isReleased) continue;
          report("group", job);
          accepted.add(job);
        }
        Set<Integer> stored = new HashSet<>();
        consumer.commitSync().forEach((partition, error) -> {
          if (error.isEmpty()) stored.add(partition.partition());
        });
        for (var job : accepted)
          if (stored.contains(job.partition())) Workload.say("accepted", job.key(), job.deliveryCount().orElseThrow());
      }
    }
  }

  static List<TopicPartition> partitionsOf(String topic) {
    return IntStream.range(0, Workload.PARTITIONS.get(topic)).mapToObj(i -> new TopicPartition(topic, i)).toList();
  }

  interface Visitor {
    void visit(ConsumerRecord<String, byte[]> record) throws Exception;
  }

  /** Reads a topic from its start to its end. Returns false if the run ended first. */
  static boolean readAll(String topic, Visitor visitor) throws Exception {
    var partitions = partitionsOf(topic);
    try (var consumer = open("fetch.max.bytes", 4 << 20)) {
      consumer.assign(partitions);
      consumer.seekToBeginning(partitions);
      // Compaction can remove a record in favor of one beyond the first end offset, which the second round includes.
      for (int round = 0; round < 2; round++) {
        var ends = currentEnds(consumer, partitions);
        while (partitions.stream().anyMatch(partition -> consumer.position(partition) < ends.get(partition))) {
          if (!Workload.running) return false;
          for (var record : consumer.poll(POLL)) visitor.visit(record);
        }
      }
    }
    return true;
  }

  /**
   * Returns end offsets that include every record acknowledged so far. As in Kafka, an isolated leader returns its old
   * end offset until it learns that it was replaced. An offset that stays too low for longer than any fault is a loss.
   */
  static Map<TopicPartition, Long> currentEnds(KafkaConsumer<String, byte[]> consumer, List<TopicPartition> partitions)
      throws InterruptedException {
    var acknowledged = new HashMap<>(Writers.ACKNOWLEDGED_ENDS);
    for (var life = Workload.Lifetime.seconds(OUTDATED_END_SECONDS); ; Thread.sleep(1_000)) {
      var ends = consumer.endOffsets(partitions);
      var behind = partitions.stream().filter(one -> ends.get(one) < acknowledged.getOrDefault(one, 0L)).findFirst();
      if (behind.isEmpty()) return ends;
      var partition = behind.get();
      Workload.say("outdated-end", partition, ends.get(partition), acknowledged.get(partition));
      if (life.remains()) continue;
      Workload.say("violation", "lost", partition, "ends at", ends.get(partition), "instead of", acknowledged.get(partition));
      return ends;
    }
  }

  /** Reads old segments at about 1 MB/s. */
  static void replayHistory() throws Exception {
    readAll("history", record -> {
      report("replay", record);
      if (record.offset() % 25 == 0) Thread.sleep(100);
    });
  }

  /** Reads the tiered topic, most of which is only in the bucket. */
  static void replayEvents() throws Exception {
    Workload.say("replay-begin");
    if (readAll("events", record -> report("replay", record))) Workload.say("replay-end");
    Workload.Lifetime.seconds(40).await();
  }

  static void scanAccounts() throws Exception {
    Workload.say("scan-begin");
    Map<String, Long> latest = new HashMap<>();
    if (!readAll("accounts", record -> latest.put(record.key(), Records.verified(record)))) return;
    latest.forEach((key, id) -> Workload.say("entry", key, id));
    Workload.say("scan-end");
  }

  static void scanAccountsAndWait() throws Exception {
    scanAccounts();
    Workload.Lifetime.seconds(45).await();
  }

  /** Reads everything that a backup must preserve. Lines that start with "state" must be the same after a restore. */
  static void dump() throws Exception {
    scanAccounts();
    for (String topic : List.of("orders", "invoices", "jobs", "history", "events", "uploads")) {
      Map<Integer, MessageDigest> digests = new TreeMap<>();
      for (int i = 0; i < Workload.PARTITIONS.get(topic); i++) digests.put(i, MessageDigest.getInstance("SHA-256"));
      readAll(topic, record -> {
        report("dump", record);
        String text = record.offset() + " " + record.timestamp() + " " + record.key() + "\n";
        digests.get(record.partition()).update(text.getBytes(StandardCharsets.UTF_8));
      });
      digests.forEach((i, digest) -> Workload.say("state", topic + "-" + i, HexFormat.of().formatHex(digest.digest())));
    }
    try (Admin admin = Admin.create(Workload.settings("app"))) {
      for (String group : List.of("app-audit", "app-billing", "app-invoices"))
        admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get()
            .forEach((partition, at) -> Workload.say("state", group + ":" + partition, at.offset()));
      admin.listShareGroupOffsets(Map.of("app-workers", new ListShareGroupOffsetsSpec())).all().get().get("app-workers")
          .forEach((partition, at) -> Workload.say("state", "app-workers:" + partition, at.startOffset()));
    }
    try (Admin admin = Admin.create(Workload.settings("admin"))) {
      for (var acl : admin.describeAcls(AclBindingFilter.ANY).values().get())
        Workload.say("state", acl.toString().replace(" ", ""), "present");
      admin.describeUserScramCredentials().all().get()
          .forEach((user, found) -> Workload.say("state", "user:" + user, found.credentialInfos().toString().replace(" ", "")));
    }
  }
}
