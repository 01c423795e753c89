// Puts something of every kind into Kafka.

import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.stream.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.config.*;
import org.apache.kafka.common.quota.*;
import org.apache.kafka.common.resource.*;

class Fill extends Clients {
  static final List<String> CODECS = List.of("none", "gzip", "snappy", "lz4", "zstd");
  static final String ODD_USER = "bob/ops@example.com";
  static final TopicPartition PRICES = new TopicPartition("prices", 0);
  static final TopicPartition PENDING = new TopicPartition("pending", 0);
  static KafkaProducer<String, String> open;
  static int written;

  static NewTopic topic(String name, int partitions, String... settings) {
    var pairs = Stream.of(settings).map(setting -> setting.split("=")).collect(Collectors.toMap(pair -> pair[0], pair -> pair[1]));
    return new NewTopic(name, partitions, REPLICAS).configs(pairs);
  }

  static void create(Admin admin) throws Exception {
    var topics = new ArrayList<>(List.of(
      topic("orders", 2, "segment.bytes=1048576", "max.message.bytes=500000"),
      topic("trimmed", 1),
      topic("paid", 2, "retention.ms=31536000000"),
      topic("pending", 1),
      topic("prices", 1, "cleanup.policy=compact", "segment.ms=100", "min.cleanable.dirty.ratio=0.01"),
      topic("stamped.with-dash-1", 1, "message.timestamp.type=LogAppendTime", "compression.type=gzip"),
      topic("ancient", 1, "segment.ms=100"),
      topic("empty", 1),
      topic("reborn", 2, "retention.bytes=123456789"),
      topic("gone", 1, "retention.bytes=123456789"),
      topic("load-plain", 3, "segment.bytes=1048576"),
      topic("load-transactions", 2)));
    if (has("old-format")) topics.add(topic("old-format", 1, "message.format.version=0.10.2"));
    admin.createTopics(topics).all().get();
    awaitReady(admin);
    admin.createPartitions(Map.of("orders", NewPartitions.increaseTo(3))).all().get();
    try (var producer = producer()) {
      for (String name : List.of("reborn", "gone")) producer.send(new ProducerRecord<>(name, 0, null, "of a deleted topic")).get();
    }
    admin.deleteTopics(List.of("reborn", "gone")).all().get();
    until("a topic is created again", () -> admin.createTopics(List.of(topic("reborn", 1))).all().get() == null);
    alter(admin, new ConfigResource(ConfigResource.Type.TOPIC, "trimmed"), "retention.bytes", "987654321");
    alter(admin, new ConfigResource(ConfigResource.Type.TOPIC, "orders"), "max.message.bytes", null);
    alter(admin, new ConfigResource(ConfigResource.Type.BROKER, ""), "message.max.bytes", "2000000");
    if (has("scram")) createUsers(admin);
    createAcls(admin);
    createQuotas(admin);
    awaitReady(admin);
  }

  static void alter(Admin admin, ConfigResource resource, String name, String value) throws Exception {
    var change = new AlterConfigOp(new ConfigEntry(name, value), value == null ? AlterConfigOp.OpType.DELETE : AlterConfigOp.OpType.SET);
    admin.incrementalAlterConfigs(Map.of(resource, List.of(change))).all().get();
  }

  static void createUsers(Admin admin) throws Exception {
    var sha256 = new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_256, 4096);
    var sha512 = new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_512, 8192);
    for (var change : List.of(
      new UserScramCredentialUpsertion("alice", sha256, "an earlier one"),
      new UserScramCredentialUpsertion("alice", sha256, PASSWORD),
      new UserScramCredentialUpsertion("alice", sha512, PASSWORD),
      new UserScramCredentialUpsertion(ODD_USER, sha512, PASSWORD),
      new UserScramCredentialUpsertion("carol", sha256, PASSWORD),
      new UserScramCredentialDeletion("carol", ScramMechanism.SCRAM_SHA_256)))
      admin.alterUserScramCredentials(List.of(change)).all().get();
  }

  static AclBinding acl(String words) {
    String[] word = words.split(" ");
    return new AclBinding(
      new ResourcePattern(ResourceType.valueOf(word[3]), word[5], PatternType.valueOf(word[4])),
      new AccessControlEntry("User:" + word[1], word[6], AclOperation.valueOf(word[2]), AclPermissionType.valueOf(word[0])));
  }

  static void createAcls(Admin admin) throws Exception {
    var removed = acl("ALLOW alice READ TOPIC LITERAL paid *");
    admin.createAcls(List.of(
      removed,
      acl("ALLOW alice ALL TOPIC PREFIXED load- *"),
      acl("ALLOW alice READ GROUP PREFIXED load- *"),
      acl("ALLOW alice WRITE TRANSACTIONAL_ID LITERAL load-transactions *"),
      acl("ALLOW alice IDEMPOTENT_WRITE CLUSTER LITERAL kafka-cluster *"),
      acl("ALLOW " + ODD_USER + " DESCRIBE TOPIC LITERAL * *"),
      acl("DENY " + ODD_USER + " DESCRIBE TOPIC LITERAL paid 127.0.0.1"))).all().get();
    until("an ACL is removed", () -> admin.deleteAcls(List.of(removed.toFilter())).all().get().size() == 1);
  }

  /** @param entity types and names in turn; a null name is the default */
  static void quota(Admin admin, String key, Double value, String... entity) throws Exception {
    var names = new HashMap<String, String>();
    for (int i = 0; i < entity.length; i += 2) names.put(entity[i], entity[i + 1]);
    var change = new ClientQuotaAlteration(new ClientQuotaEntity(names), List.of(new ClientQuotaAlteration.Op(key, value)));
    admin.alterClientQuotas(List.of(change)).all().get();
  }

  static void createQuotas(Admin admin) throws Exception {
    quota(admin, "producer_byte_rate", 50e6, "user", "alice");
    quota(admin, "consumer_byte_rate", 900e6, "user", null);
    quota(admin, "request_percentage", 150.5, "user", ODD_USER, "client-id", "night job");
    quota(admin, "producer_byte_rate", 7e6, "client-id", "importer");
    quota(admin, "consumer_byte_rate", 8e6, "client-id", "removed");
    quota(admin, "consumer_byte_rate", null, "client-id", "removed");
    quota(admin, "connection_creation_rate", 100.0, "ip", "192.0.2.7");
  }

  /** Each value is unique. Some keys are null. */
  static void send(Producer<String, String> producer, String topic, int partitions, int count, int padding) throws Exception {
    var sent = new ArrayList<Future<RecordMetadata>>();
    var random = new Random(written);
    for (int i = 0; i < count; i++, written++) {
      String key = topic.equals("prices") || i % 7 != 0 ? "k" + written % 50 : null;
      String value = written + " " + random.ints(padding, 'a', 'z').collect(StringBuilder::new, StringBuilder::appendCodePoint, StringBuilder::append);
      var record = new ProducerRecord<>(topic, i % partitions, key, value);
      if (!topic.equals("old-format")) record.headers().add("n", String.valueOf(i).getBytes());
      sent.add(producer.send(record));
    }
    producer.flush();
    for (var result : sent) result.get();
  }

  /** One round of records. It is written again in each leader epoch. */
  static void write() throws Exception {
    // After an election, Kafka can reject a new producer's first batch and accept the next, which blocks the first permanently.
    for (String codec : CODECS)
      try (var producer = producer(Map.of("compression.type", codec, "max.in.flight.requests.per.connection", 1))) {
        send(producer, "orders", 3, 600, 2_000);
        send(producer, "trimmed", 1, 100, 10);
        send(producer, "prices", 1, 100, 10);
      }
    try (var producer = producer(Map.of("enable.idempotence", false))) {
      send(producer, "stamped.with-dash-1", 1, 20, 10);
      send(producer, "reborn", 1, 5, 10);
      if (has("old-format")) send(producer, "old-format", 1, 20, 10);
      // These are older than the seven days that are kept where nothing is said.
      for (int days = 400; days > 397; days--)
        producer.send(new ProducerRecord<>("ancient", 0, System.currentTimeMillis() - Duration.ofDays(days).toMillis(), "k", "v" + written++)).get();
    }
    try (var producer = producer(Map.of("transactional.id", "payer"))) {
      producer.initTransactions();
      for (int i = 0; i < 6; i++) {
        producer.beginTransaction();
        send(producer, "paid", 2, 4, 10);
        send(producer, "prices", 1, 4, 10);
        producer.sendOffsetsToTransaction(Map.of(new TopicPartition("orders", 0), new OffsetAndMetadata(i)), group("payers"));
        if (i % 2 == 1) producer.abortTransaction();
        else producer.commitTransaction();
      }
    }
  }

  @SuppressWarnings("removal") // The group has no member that could be asked.
  static ConsumerGroupMetadata group(String name) {
    return new ConsumerGroupMetadata(name);
  }

  /** Turns each partition's replicas round and elects the first, which begins a leader epoch. */
  static void moveLeaders(Admin admin) throws Exception {
    var moves = new HashMap<TopicPartition, Optional<NewPartitionReassignment>>();
    topics(admin).forEach((name, topic) -> topic.partitions().forEach(partition -> {
      var replicas = new ArrayList<>(partition.replicas().stream().map(Node::id).toList());
      Collections.rotate(replicas, 1);
      moves.put(new TopicPartition(name, partition.partition()), Optional.of(new NewPartitionReassignment(replicas)));
    }));
    admin.alterPartitionReassignments(moves).all().get();
    until("the new leaders lead", () -> {
      admin.electLeaders(ElectionType.PREFERRED, moves.keySet()).partitions().get();
      var topics = topics(admin);
      return moves.entrySet().stream().allMatch(move ->
        topics.get(move.getKey().topic()).partitions().get(move.getKey().partition()).leader().id() == move.getValue().get().targetReplicas().get(0));
    });
    awaitReady(admin);
  }

  /** A deleted start, groups, a cleaned log and an open transaction. */
  static void complete(Admin admin) throws Exception {
    admin.deleteRecords(Map.of(new TopicPartition("trimmed", 0), RecordsToDelete.beforeOffset(150))).all().get();
    for (String protocol : has("consumer-protocol") ? List.of("classic", "consumer") : List.of("classic"))
      try (var consumer = consumer(Map.of("group.id", "readers-" + protocol, "group.protocol", protocol, "max.poll.records", 70))) {
        consumer.subscribe(List.of("orders", "trimmed"));
        until("a group reads", () -> !consumer.poll(Duration.ofSeconds(1)).isEmpty());
        consumer.commitSync();
      }
    for (String group : List.of("by-hand", "deleted"))
      admin.alterConsumerGroupOffsets(group, Map.of(PRICES, new OffsetAndMetadata(42, Optional.of(0), "a note"))).all().get();
    admin.deleteConsumerGroups(List.of("deleted")).all().get();
    try (var producer = producer()) {
      producer.send(new ProducerRecord<>("prices", "k7", null)).get();
      awaitCompaction(producer, 51);
      send(producer, "pending", 1, 3, 10);
      open = producer(Map.of("transactional.id", "left-open"));
      open.initTransactions();
      open.beginTransaction();
      send(open, "pending", 1, 3, 10);
      open.sendOffsetsToTransaction(Map.of(PENDING, new OffsetAndMetadata(2)), group("pending"));
      send(producer, "pending", 1, 3, 10);
    }
  }

  /** A later timestamp begins a segment, so that all before it can be cleaned. */
  static void awaitCompaction(Producer<String, String> producer, int keys) throws Exception {
    producer.send(new ProducerRecord<>("prices", 0, System.currentTimeMillis() + 1_000, "last of " + keys, "begins a segment")).get();
    until("prices is compacted", () -> Reading.records(List.of(PRICES), "read_uncommitted").size() == keys);
  }

  /** Appends, compacts and deletes, none of which may reach Kafka's files. */
  static void change(Admin admin) throws Exception {
    try (var producer = producer()) {
      send(producer, "orders", 3, 30, 10);
      send(producer, "prices", 1, 50, 10);
      awaitCompaction(producer, 52);
    }
    admin.deleteRecords(Map.of(new TopicPartition("orders", 0), RecordsToDelete.beforeOffset(-1))).all().get();
    admin.deleteTopics(List.of("ancient")).all().get();
  }

  /** The producer that began it on Kafka ends it. */
  static void commitOpenTransaction() throws Exception {
    require(Reading.records(List.of(PENDING), "read_committed").size() == 3, "an open transaction does not hold readers back");
    send(open, "pending", 1, 1, 10);
    open.commitTransaction();
    until("all of the transaction is read", () -> Reading.records(List.of(PENDING), "read_committed").size() == 10);
    try (var consumer = consumer(Map.of("group.id", "pending"))) {
      require(consumer.committed(Set.of(PENDING)).get(PENDING).offset() == 2, "the transaction's offset is not committed");
    }
  }
}
