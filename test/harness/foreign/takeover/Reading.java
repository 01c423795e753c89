// All that clients can read of a cluster, as lines of a section, a name and a value, with tabs between them.

import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.stream.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.config.*;
import org.apache.kafka.common.errors.*;
import org.apache.kafka.common.quota.*;

class Reading extends Clients {
  /** These are compared wherever their value comes from. */
  static final Set<String> IN_FORCE = Set.of("cleanup.policy", "retention.ms", "retention.bytes", "delete.retention.ms", "min.compaction.lag.ms",
    "max.message.bytes", "message.timestamp.type", "compression.type", "min.insync.replicas", "unclean.leader.election.enable");
  final List<String> lines = new ArrayList<>();
  final Admin admin;

  Reading(Admin admin) {
    this.admin = admin;
  }

  void add(String section, Object name, Object... values) {
    lines.add(section + "\t" + name + "\t" + Stream.of(values).map(String::valueOf).collect(Collectors.joining(" ")));
  }

  static List<String> all(Admin admin) throws Exception {
    var reading = new Reading(admin);
    reading.add("cluster id", "id", admin.describeCluster().clusterId().get());
    reading.readTopics();
    reading.readGroups();
    reading.readAccess();
    return reading.lines;
  }

  void readTopics() throws Exception {
    var topics = topics(admin);
    var partitions = new ArrayList<TopicPartition>();
    topics.forEach((name, topic) -> {
      if (has("topic-ids")) add("topic ids", name, topic.topicId());
      for (var partition : topic.partitions()) {
        add("replicas", name + "-" + partition.partition(), partition.replicas().stream().map(Node::id).toList());
        if (!topic.isInternal()) partitions.add(new TopicPartition(name, partition.partition()));
      }
    });
    var resources = new ArrayList<>(topics.keySet().stream().map(name -> new ConfigResource(ConfigResource.Type.TOPIC, name)).toList());
    resources.add(new ConfigResource(ConfigResource.Type.BROKER, ""));
    admin.describeConfigs(resources).all().get().forEach((resource, config) -> config.entries().forEach(entry -> {
      boolean isOwn = resource.name().isEmpty() || entry.source() == ConfigEntry.ConfigSource.DYNAMIC_TOPIC_CONFIG;
      if (isOwn || IN_FORCE.contains(entry.name())) add("settings", resource.name() + " " + entry.name(), entry.value(), isOwn ? "set" : "inherited");
    }));
    for (String isolation : List.of("read_committed", "read_uncommitted"))
      for (var record : records(partitions, isolation))
        add((record.topic().startsWith("load-") ? "load " : "records ") + isolation, record.topic() + "-" + record.partition() + "@" + record.offset(),
          "epoch", record.leaderEpoch().orElse(-1), record.timestampType(), record.timestamp(), record.key(), digest(record.value()),
          Stream.of(record.headers().toArray()).map(header -> header.key() + "=" + new String(header.value())).toList());
    partitions.removeIf(partition -> partition.topic().startsWith("load-"));
    readBounds(partitions);
    readProducers(partitions);
  }

  static String digest(String value) {
    return value == null || value.length() < 40 ? value : value.length() + ":" + UUID.nameUUIDFromBytes(value.getBytes());
  }

  void readBounds(List<TopicPartition> partitions) throws Exception {
    var asked = Map.of("start", OffsetSpec.earliest(), "end", OffsetSpec.latest(), "by time", OffsetSpec.forTimestamp(Long.getLong("began")));
    for (var spec : asked.entrySet())
      for (var isolation : IsolationLevel.values())
        admin.listOffsets(partitions.stream().collect(Collectors.toMap(partition -> partition, partition -> spec.getValue())), new ListOffsetsOptions(isolation))
          .all().get().forEach((partition, found) -> add("offsets", partition + " " + spec.getKey() + " " + isolation, found.offset()));
  }

  void readProducers(List<TopicPartition> partitions) throws Exception {
    admin.describeProducers(partitions).all().get().forEach((partition, state) -> state.activeProducers().forEach(producer ->
      add("producers", partition + " " + producer.producerId(), producer)));
    if (!has("list-transactions")) return;
    var ids = admin.listTransactions().all().get().stream().map(TransactionListing::transactionalId).filter(id -> !id.startsWith("load-")).toList();
    admin.describeTransactions(ids).all().get().forEach((id, transaction) ->
      add("transactions", id, transaction.state(), transaction.producerId(), transaction.producerEpoch(), transaction.transactionTimeoutMs(),
        transaction.transactionStartTimeMs(), transaction.topicPartitions().stream().map(String::valueOf).sorted().toList()));
  }

  void readGroups() throws Exception {
    for (var group : admin.listGroups().all().get()) {
      if (group.groupId().startsWith("load-")) continue;
      add("groups", group.groupId(), group.protocol(), group.groupState());
      admin.listConsumerGroupOffsets(group.groupId()).partitionsToOffsetAndMetadata().get()
        .forEach((partition, offset) -> add("groups", group.groupId() + " " + partition, offset));
    }
  }

  void readAccess() throws Exception {
    if (has("scram"))
      admin.describeUserScramCredentials().all().get().forEach((user, description) ->
        description.credentialInfos().forEach(credential -> add("users", user + " " + credential.mechanism(), credential.iterations())));
    for (var acl : admin.describeAcls(AclBindingFilter.ANY).values().get()) add("ACLs", acl, "");
    admin.describeClientQuotas(ClientQuotaFilter.all()).entities().get().forEach((entity, quotas) ->
      quotas.forEach((key, value) -> add("quotas", new TreeMap<>(entity.entries()) + " " + key, value)));
  }

  /** From the start to what is the end now. */
  static List<ConsumerRecord<String, String>> records(List<TopicPartition> partitions, String isolation) {
    try (var consumer = consumer(Map.of("isolation.level", isolation, "max.poll.records", 10_000))) {
      consumer.assign(partitions);
      var ends = consumer.endOffsets(partitions);
      var records = new ArrayList<ConsumerRecord<String, String>>();
      long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(120);
      while (partitions.stream().anyMatch(partition -> consumer.position(partition) < ends.get(partition))) {
        require(System.nanoTime() < deadline, "the ends are not reached: " + ends);
        consumer.poll(Duration.ofMillis(100)).forEach(records::add);
      }
      return records;
    }
  }

  /** The topics that a user sees, or null if the login is refused. */
  static Set<String> seenBy(String user, String mechanism, String password) throws Exception {
    try (var admin = Admin.create(settings(login(user, mechanism, password)))) {
      return admin.listTopics().names().get();
    } catch (ExecutionException error) {
      if (error.getCause() instanceof SaslAuthenticationException) return null;
      throw error;
    }
  }

  /** Passwords and ACLs are in force, and not only listed. */
  static void checkGuards() throws Exception {
    var seen = seenBy("alice", "SCRAM-SHA-512", PASSWORD);
    require(Set.of("load-plain", "load-transactions").equals(seen), "alice sees " + seen);
    require(seenBy("alice", "SCRAM-SHA-256", "an earlier one") == null, "a replaced password is accepted");
    require(seenBy("carol", "SCRAM-SHA-256", PASSWORD) == null, "a deleted user is let in");
    if (!has("scram")) return;
    seen = seenBy(Fill.ODD_USER, "SCRAM-SHA-512", PASSWORD);
    require(seen != null && seen.contains("orders") && !seen.contains("paid"), Fill.ODD_USER + " sees " + seen);
  }
}
