// Apache Kafka's KafkaShareConsumer and Admin on share groups. The checks mostly wait, so they run side by side. One line a check.

import static org.apache.kafka.clients.consumer.AcknowledgeType.*;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.function.*;
import java.util.stream.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.*;
import org.apache.kafka.common.serialization.*;

public class ShareChecks extends JavaClients {
  static final Map<String, Object> EXPLICIT = Map.of("share.acknowledgement.mode", "explicit");
  static final boolean OURS = !"kafka".equals(System.getenv("KONTIKI_FOREIGN_NODES"));
  static final ExecutorService CHECKS = Executors.newFixedThreadPool(5);

  /** A topic and a share group of the same name, which begins at the earliest offset. */
  static class Queue {
    final String name;
    final TopicPartition first;

    Queue(String of, int partitions, String... settings) throws Exception {
      name = NAME + "-share-" + of;
      first = new TopicPartition(name, 0);
      make(name, partitions);
      configure(Stream.concat(Stream.of("share.auto.offset.reset=earliest"), Stream.of(settings)).toArray(String[]::new));
    }

    void configure(String... settings) throws Exception {
      var resource = new ConfigResource(ConfigResource.Type.GROUP, name);
      var wanted = new HashMap<String, String>();
      for (var one : settings) wanted.put(one.split("=")[0], one.split("=")[1]);
      var changes = wanted.entrySet().stream().map(one -> new AlterConfigOp(new ConfigEntry(one.getKey(), one.getValue()), AlterConfigOp.OpType.SET)).toList();
      get(admin.incrementalAlterConfigs(Map.of(resource, changes)).all());
      until("the settings are seen", () -> {
        var seen = get(admin.describeConfigs(List.of(resource)).all()).get(resource);
        return wanted.entrySet().stream().allMatch(one -> one.getValue().equals(seen.get(one.getKey()).value()));
      });
    }

    /** In one batch. */
    void fill(int from, int to) throws Exception { send(name, numbers(from, to), 0, Map.of("linger.ms", 10_000)); }

    KafkaShareConsumer<String, String> join(Map<String, Object> more) {
      var settings = new HashMap<String, Object>(Map.of("bootstrap.servers", BOOTSTRAP, "group.id", name, "fetch.max.wait.ms", 100, "client.id", name + "-" + UUID.randomUUID()));
      settings.putAll(more);
      var member = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
      member.subscribe(List.of(name));
      return member;
    }

    ShareGroupDescription described() throws Exception { return get(admin.describeShareGroups(List.of(name)).all()).get(name); }

    Map<TopicPartition, SharePartitionOffsetInfo> offsets() throws Exception {
      return get(admin.listShareGroupOffsets(Map.of(name, new ListShareGroupOffsetsSpec())).all()).get(name);
    }

    void untilLag(long lag) throws Exception {
      until("the lag is " + lag, () -> offsets().get(first) != null && offsets().get(first).lag().equals(Optional.of(lag)));
    }
  }

  /** Polls until so many records have come, and returns them as "value x delivery count". Commits what `verdict` says; without one, the consumer accepts implicitly. */
  static List<String> work(KafkaShareConsumer<String, String> member, int count, Function<ConsumerRecord<String, String>, AcknowledgeType> verdict) throws Exception {
    var got = new ArrayList<String>();
    until(count + " records", () -> {
      for (var record : member.poll(Duration.ofMillis(200))) {
        got.add(record.value() + "x" + record.deliveryCount().orElseThrow());
        if (verdict != null) member.acknowledge(record, verdict.apply(record));
      }
      commit(member);
      return got.size() >= count;
    });
    return got;
  }

  static void commit(KafkaShareConsumer<String, String> member) {
    for (var fault : member.commitSync().values()) if (fault.isPresent()) throw fault.get();
  }

  /** The first records that come; nothing is acknowledged. */
  static List<ConsumerRecord<String, String>> hold(KafkaShareConsumer<String, String> member) throws Exception {
    var got = new ArrayList<ConsumerRecord<String, String>>();
    until("records", () -> {
      member.poll(Duration.ofMillis(200)).forEach(got::add);
      return !got.isEmpty();
    });
    return got;
  }

  static List<String> delivered(int from, int to, int count) { return numbers(from, to).stream().map(value -> value + "x" + count).toList(); }

  static void beside(String what, Body body) { CHECKS.execute(() -> check(what, body)); }

  public static void main(String[] arguments) throws Exception {
    run();
    System.exit(0);
  }

  static void run() throws Exception {
    admin = Admin.create(Map.of("bootstrap.servers", BOOTSTRAP));
    locks();
    acknowledgements();
    reading();
    administration();
    if (OURS || Boolean.getBoolean("deadLetters")) deadLetters(); // Apache Kafka has them from 4.4 on
    ZoneChecks.start();
    CHECKS.shutdown();
    CHECKS.awaitTermination(3, TimeUnit.MINUTES);
    admin.close();
  }

  static void acknowledgements() {
    beside("share groups: three members work on one partition, and each record comes once", () -> {
      var queue = new Queue("many", 1);
      var got = new ConcurrentLinkedQueue<String>();
      var served = ConcurrentHashMap.<Integer>newKeySet();
      var done = new CountDownLatch(1);
      var threads = Executors.newCachedThreadPool();
      var members = IntStream.range(0, 3).mapToObj(i -> threads.submit(() -> {
        try (var member = queue.join(Map.of())) {
          while (done.getCount() > 0) for (var record : member.poll(Duration.ofMillis(100))) {
            got.add(record.value() + "x" + record.deliveryCount().orElseThrow());
            served.add(i);
          }
          commit(member);
        }
      })).toList();
      int[] sent = {0};
      try (var producer = producer(Map.of())) {
        until("each member has got records", () -> {
          for (int i = 0; i < 10; i++) producer.send(new ProducerRecord<>(queue.name, String.valueOf(sent[0]++)));
          producer.flush();
          return served.size() == 3;
        });
        until("all records have come", () -> got.size() >= sent[0]);
      } finally {
        done.countDown();
      }
      for (var member : members) member.get();
      equal(sorted(got), sorted(delivered(0, sent[0], 1)));
      queue.untilLag(0);
    });
    beside("share groups: of one batch, released records come again up to the limit, accepted and rejected ones do not", () -> {
      var queue = new Queue("explicit", 1, "share.delivery.count.limit=3");
      queue.fill(0, 4);
      try (var member = queue.join(EXPLICIT)) {
        var verdicts = List.of(ACCEPT, RELEASE, REJECT, ACCEPT, ACCEPT);
        equal(work(member, 6, record -> verdicts.get((int) record.offset())), List.of("0x1", "1x1", "2x1", "3x1", "1x2", "1x3"));
        queue.fill(4, 5);
        equal(work(member, 1, record -> ACCEPT), List.of("4x1"));
      }
      queue.untilLag(0);
    });
    beside("share groups: what a closing member holds goes to the next at once", () -> {
      var queue = new Queue("close", 1, "share.record.lock.duration.ms=60000");
      queue.fill(0, 3);
      try (var member = queue.join(EXPLICIT)) { member.acknowledge(hold(member).get(0), ACCEPT); }
      try (var member = queue.join(Map.of())) { equal(work(member, 2, null), delivered(1, 3, 2)); }
    });
  }

  static void locks() {
    beside("share groups: an expired lock gives the record to another member, and the late acknowledgement fails", () -> {
      var queue = new Queue("expiry", 1, "share.record.lock.duration.ms=2000");
      queue.fill(0, 2);
      try (var slow = queue.join(EXPLICIT)) {
        var held = hold(slow);
        equal(slow.acquisitionLockTimeoutMs(), Optional.of(2000));
        queue.configure("share.record.lock.duration.ms=60000");
        try (var other = queue.join(EXPLICIT)) {
          equal(hold(other).stream().map(record -> record.value() + "x" + record.deliveryCount().orElseThrow()).toList(), delivered(0, 2, 2));
          held.forEach(slow::acknowledge);
          equal(slow.commitSync().values().stream().map(fault -> fault.map(Object::getClass).orElse(null)).toList(), List.of(InvalidRecordStateException.class));
        }
      }
    });
    beside("share groups: a renewed lock outlasts its duration", () -> {
      var queue = new Queue("renew", 1, "share.record.lock.duration.ms=4000");
      queue.fill(0, 1);
      try (var member = queue.join(EXPLICIT)) {
        var record = hold(member).get(0);
        for (long end = System.currentTimeMillis() + 5_000; System.currentTimeMillis() < end; Thread.sleep(300)) {
          member.acknowledge(record, RENEW);
          commit(member);
          record = hold(member).get(0);
          equal(record.deliveryCount(), Optional.of((short) 1));
        }
        member.acknowledge(record, ACCEPT);
        commit(member);
      }
      queue.untilLag(0);
    });
  }

  static void reading() {
    beside("share groups: record_limit cuts compressed batches at max.poll.records, batch_optimized does not", () -> {
      var queue = new Queue("limit", 1);
      send(queue.name, numbers(0, 10), 0, Map.of("linger.ms", 10_000, "compression.type", "zstd"));
      try (var member = queue.join(Map.of("share.acquire.mode", "record_limit", "max.poll.records", 3))) {
        for (int from = 0; from < 10; from += 3) equal(values(hold(member)), numbers(from, Math.min(10, from + 3)));
        commit(member);
      }
      send(queue.name, numbers(10, 20), 0, Map.of("linger.ms", 10_000, "compression.type", "lz4"));
      try (var member = queue.join(Map.of("max.poll.records", 3))) { equal(values(hold(member)), numbers(10, 20)); }
    });
    beside("share groups: read_committed skips aborted records, and waits for an open transaction", () -> {
      var queue = new Queue("committed", 1, "share.isolation.level=read_committed");
      try (var producer = producer(Map.of("transactional.id", queue.name)); var member = queue.join(Map.of())) {
        producer.initTransactions();
        for (var value : List.of("aborted", "committed", "aborted", "open")) {
          producer.beginTransaction();
          producer.send(new ProducerRecord<>(queue.name, value)).get();
          if (value.equals("aborted")) producer.abortTransaction();
          if (value.equals("committed")) producer.commitTransaction();
        }
        queue.fill(0, 1);
        equal(work(member, 1, null), List.of("committedx1"));
        equal(member.poll(Duration.ofMillis(500)).count(), 0);
        producer.commitTransaction();
        equal(work(member, 2, null), List.of("openx1", "0x1"));
      }
    });
    beside("share groups: latest and by_duration leave out older records", () -> {
      var latest = new Queue("latest", 1, "share.auto.offset.reset=latest");
      latest.fill(0, 3);
      try (var member = latest.join(Map.of()); var producer = producer(Map.of())) {
        var got = new ArrayList<String>();
        until("a new record", () -> {
          producer.send(new ProducerRecord<>(latest.name, "new")).get();
          member.poll(Duration.ofMillis(200)).forEach(record -> got.add(record.value()));
          return !got.isEmpty();
        });
        equal(got.get(0), "new");
        var recent = new Queue("recent", 1, "share.auto.offset.reset=by_duration:PT1H");
        for (long minutes : List.of(120, 30)) producer.send(new ProducerRecord<>(recent.name, 0, System.currentTimeMillis() - minutes * 60_000, null, minutes + " minutes ")).get();
        try (var other = recent.join(Map.of())) { equal(work(other, 1, null), List.of("30 minutes x1")); }
      }
    });
  }

  static void administration() {
    beside("share groups: Admin lists and describes one, alters and deletes its offsets, and deletes it", () -> {
      var queue = new Queue("admin", 2);
      queue.fill(0, 5);
      try (var member = queue.join(Map.of("client.id", "described"))) {
        work(member, 5, null);
        var group = queue.described();
        equal(group.groupState(), GroupState.STABLE);
        equal(group.members().stream().map(one -> one.clientId() + " " + one.assignment().topicPartitions().size()).toList(), List.of("described 2"));
        equal(get(admin.listGroups(ListGroupsOptions.forShareGroups()).all()).stream().filter(one -> one.groupId().equals(queue.name)).count(), 1L);
        refused(GroupNotEmptyException.class, admin.deleteShareGroups(List.of(queue.name)).all());
        refused(GroupNotEmptyException.class, admin.alterShareGroupOffsets(queue.name, Map.of(queue.first, 0L)).all());
      }
      until("it is empty", () -> queue.described().groupState() == GroupState.EMPTY);
      get(admin.alterShareGroupOffsets(queue.name, Map.of(queue.first, 3L)).all());
      equal(queue.offsets().get(queue.first).startOffset(), 3L);
      queue.untilLag(2);
      try (var member = queue.join(Map.of())) { equal(work(member, 2, null), delivered(3, 5, 1)); }
      until("it is empty", () -> queue.described().groupState() == GroupState.EMPTY);
      get(admin.deleteShareGroupOffsets(queue.name, Set.of(queue.name)).all());
      equal(queue.offsets().get(queue.first), null);
      get(admin.deleteShareGroups(List.of(queue.name)).all());
      refused(GroupIdNotFoundException.class, admin.describeShareGroups(List.of(queue.name)).all());
    });
  }

  static void deadLetters() {
    beside("share groups: rejected records and those whose deliveries are used up become dead letters", () -> {
      String letters = "dlq." + NAME + "-share";
      get(admin.createTopics(List.of(new NewTopic(letters, Optional.of(1), Optional.empty()).configs(Map.of("errors.deadletterqueue.group.enable", "true")))).all());
      var queue = new Queue("dead", 1, "share.delivery.count.limit=2", "errors.deadletterqueue.topic.name=" + letters, "errors.deadletterqueue.copy.record.enable=true");
      queue.fill(0, 3);
      try (var member = queue.join(EXPLICIT); var reader = consumer(letters, Map.of())) {
        equal(work(member, 4, record -> List.of(ACCEPT, REJECT, RELEASE).get((int) record.offset())), List.of("0x1", "1x1", "2x1", "2x2"));
        reader.assign(List.of(new TopicPartition(letters, 0)));
        var got = take(reader, 2).stream().map(letter -> letter.key() + ", " + letter.value() + ", " + Stream.of("topic", "partition", "offset", "group", "delivery.count", "message")
          .map(header -> new String(letter.headers().lastHeader("__dlq.errors." + header).value(), StandardCharsets.UTF_8).replace(queue.name, "Q")).collect(Collectors.joining(" "))).sorted().toList();
        equal(got, List.of("key of 1, 1, Q 0 1 Q 1 Offset rejected by client.", "key of 2, 2, Q 0 2 Q 2 Offset delivery count exceeded the threshold."));
        queue.untilLag(0);
      }
    });
  }
}
