// Apache Kafka's command line tools, each run as its script would run it, its output read. One line a check.

import java.io.*;
import java.nio.charset.StandardCharsets;
import java.util.*;
import java.util.regex.Pattern;
import org.apache.kafka.common.utils.internals.Exit;

public class JavaTools {
  static final String BOOTSTRAP = System.getenv("KONTIKI_BOOTSTRAP");
  /** Apache Kafka is asked the same, but for what our build alone can start or its own quorum of fixed voters refuses. */
  static final boolean OURS = !"kafka".equals(System.getenv("KONTIKI_FOREIGN_NODES"));
  static final PrintStream OUT = System.out;
  static final InputStream IN = System.in;

  interface Main { void run(String[] arguments) throws Exception; }

  /** A tool's way to end its process. Some catch even this and end again with a failure: the first code is what the process would have had. */
  static class Ended extends RuntimeException {}
  static Integer code;

  static void end(int with) {
    if (code == null) code = with;
    throw new Ended();
  }

  /** Runs a tool with what it would read from its input. It must end well, and its output must match each pattern. */
  static void check(String script, String line, Main main, String input, String... patterns) {
    check(script, line, main, input, 0, patterns);
  }

  static void check(String script, String line, Main main, String input, int ends, String... patterns) {
    long began = System.nanoTime();
    var out = new ByteArrayOutputStream();
    System.setOut(new PrintStream(out, true));
    System.setIn(new ByteArrayInputStream(input.getBytes(StandardCharsets.UTF_8)));
    String fault = null;
    code = null;
    try {
      main.run(("--bootstrap-server " + BOOTSTRAP + " " + line).trim().split(" +"));
    } catch (Ended ended) {
      // judged below
    } catch (Throwable error) {
      error.printStackTrace();
      fault = String.valueOf(error);
    } finally {
      System.out.flush();
      System.setOut(OUT);
      System.setIn(IN);
    }
    int ended = code == null ? 0 : code;
    if (fault == null && ended != ends) fault = "ended with code " + ended;
    String text = out.toString(StandardCharsets.UTF_8);
    for (String pattern : patterns) if (fault == null && !Pattern.compile(pattern, Pattern.MULTILINE).matcher(text).find()) fault = "its output lacks " + pattern;
    if (fault == null) OUT.printf("ok: %s %s (%d ms)%n", script, line, (System.nanoTime() - began) / 1_000_000);
    else OUT.printf("FAILED: %s %s: %s; it said: %s%n", script, line, fault.replaceAll("\\s+", " "), text.substring(0, Math.min(600, text.length())).replaceAll("\\s+", " "));
  }

  public static void main(String[] arguments) throws Exception {
    Exit.setExitProcedure((with, message) -> end(with));
    Exit.setHaltProcedure((with, message) -> end(with));
    topics();
    console();
    groups();
    groupsOfToday();
    compaction();
    quotas();
    transactions();
    reassignment();
    cluster();
    administration();
    if (OURS) gone();
    System.exit(0);
  }

  static void topics() {
    Main topics = org.apache.kafka.tools.TopicCommand::main;
    check("kafka-topics.sh", "--create --topic tools --partitions 3 --config retention.ms=1000000", topics, "", "^Created topic tools\\.");
    check("kafka-topics.sh", "--list", topics, "", "^tools$");
    check("kafka-topics.sh", "--describe --topic tools", topics, "", "PartitionCount: 3\\s+ReplicationFactor: 3\\s+Configs:.*retention.ms=1000000", "Partition: 2\\s+Leader: [123]\\s+Replicas: [123],[123],[123]\\s+Isr: [123],[123],[123]");
    check("kafka-topics.sh", "--alter --topic tools --partitions 4", topics, "");
    check("kafka-topics.sh", "--describe --under-replicated-partitions", topics, "", "\\A\\s*\\z");
    check("kafka-topics.sh", "--create --topic tools-gone", topics, "", "^Created topic tools-gone\\.");
    check("kafka-topics.sh", "--delete --topic tools-gone", topics, "");
    Main configs = org.apache.kafka.tools.ConfigCommand::main;
    check("kafka-configs.sh", "--alter --entity-type topics --entity-name tools --add-config retention.ms=2000000", configs, "", "Completed updating config for topic tools");
    check("kafka-configs.sh", "--describe --entity-type topics --entity-name tools", configs, "", "retention.ms=2000000");
    check("kafka-configs.sh", "--describe --entity-type brokers --entity-name 1 --all", configs, "", "log.dirs=");
  }

  static void console() {
    check("kafka-console-producer.sh", "--topic tools --reader-property parse.key=true --reader-property key.separator=:", org.apache.kafka.tools.ConsoleProducer::main, "a:one\nb:two\nc:three\n");
    check("kafka-console-consumer.sh", "--topic tools --from-beginning --max-messages 3 --timeout-ms 20000 --group tools-group --formatter-property print.key=true", org.apache.kafka.tools.consumer.ConsoleConsumer::main, "", "^a\tone$", "^b\ttwo$", "^c\tthree$");
    check("kafka-get-offsets.sh", "--topic tools", org.apache.kafka.tools.GetOffsetShell::main, "", "^tools:0:\\d+$", "^tools:3:\\d+$");
  }

  static void groups() {
    Main groups = org.apache.kafka.tools.consumer.group.ConsumerGroupCommand::main;
    check("kafka-consumer-groups.sh", "--list", groups, "", "^tools-group$");
    check("kafka-consumer-groups.sh", "--describe --group tools-group", groups, "", "^tools-group\\s+tools\\s+\\d+\\s+\\d+\\s+\\d+\\s+0\\s");
    check("kafka-consumer-groups.sh", "--describe --group tools-group --state", groups, "", "tools-group.*Empty");
    check("kafka-consumer-groups.sh", "--reset-offsets --group tools-group --topic tools --to-earliest --execute", groups, "", "^tools-group\\s+tools\\s+0\\s+0");
    check("kafka-consumer-groups.sh", "--delete --group tools-group", groups, "", "was successful");
    check("kafka-groups.sh", "--list", org.apache.kafka.tools.GroupsCommand::main, "", "GROUP");
  }

  static void groupsOfToday() {
    Main groups = org.apache.kafka.tools.consumer.group.ConsumerGroupCommand::main;
    check("kafka-console-consumer.sh", "--topic tools --from-beginning --max-messages 3 --timeout-ms 20000 --group tools-today --consumer-property group.protocol=consumer", org.apache.kafka.tools.consumer.ConsoleConsumer::main, "", "^one$", "^two$", "^three$");
    check("kafka-consumer-groups.sh", "--list --type consumer", groups, "", "^tools-today\\s+Consumer");
    check("kafka-groups.sh", "--list", org.apache.kafka.tools.GroupsCommand::main, "", "^tools-today\\s+Consumer\\s+consumer");
    var settings = new HashMap<String, Object>(Map.of("bootstrap.servers", BOOTSTRAP, "group.id", "tools-today", "group.protocol", "consumer", "client.id", "tools-client"));
    try (var reader = new org.apache.kafka.clients.consumer.KafkaConsumer<>(settings, new org.apache.kafka.common.serialization.StringDeserializer(), new org.apache.kafka.common.serialization.StringDeserializer())) {
      reader.subscribe(List.of("tools"));
      for (int i = 0; reader.assignment().isEmpty() && i < 300; i++) reader.poll(java.time.Duration.ofMillis(100));
      check("kafka-consumer-groups.sh", "--describe --group tools-today", groups, "", "^tools-today\\s+tools\\s+0\\s+\\d+\\s+\\d+\\s+0\\s+\\S+\\s+\\S*127.0.0.1\\s+tools-client");
      check("kafka-consumer-groups.sh", "--describe --group tools-today --members --verbose", groups, "", "^tools-today\\s.*tools-client.*tools:0,1,2,3");
      check("kafka-consumer-groups.sh", "--describe --group tools-today --state --verbose", groups, "", "^tools-today\\s.*uniform\\s+Stable");
    }
    check("kafka-consumer-groups.sh", "--delete --group tools-today", groups, "", "was successful");
  }

  static void compaction() {
    Main configs = org.apache.kafka.tools.ConfigCommand::main;
    check("kafka-configs.sh", "--alter --entity-type topics --entity-name tools --add-config cleanup.policy=[compact,delete],min.compaction.lag.ms=1000,max.compaction.lag.ms=60000,delete.retention.ms=5000,min.cleanable.dirty.ratio=0.2", configs, "", "Completed updating config for topic tools");
    check("kafka-configs.sh", "--describe --entity-type topics --entity-name tools", configs, "", "cleanup.policy=compact,delete", "min.compaction.lag.ms=1000", "max.compaction.lag.ms=60000", "delete.retention.ms=5000", "min.cleanable.dirty.ratio=0.2");
    check("kafka-configs.sh", "--alter --entity-type topics --entity-name tools --delete-config cleanup.policy,min.compaction.lag.ms,max.compaction.lag.ms,delete.retention.ms,min.cleanable.dirty.ratio", configs, "", "Completed updating config for topic tools");
    check("kafka-configs.sh", "--describe --entity-type topics --entity-name __consumer_offsets", configs, "", "cleanup.policy=compact ");
  }

  /** One that stays open is found, described, and ended by hand in its partition. */
  static void quotas() {
    Main configs = org.apache.kafka.tools.ConfigCommand::main;
    check("kafka-configs.sh", "--alter --entity-type users --entity-name alice --add-config producer_byte_rate=1024", configs, "", "Completed updating config for user alice");
    check("kafka-configs.sh", "--alter --entity-type users --entity-default --entity-type clients --entity-name tools --add-config consumer_byte_rate=2048,request_percentage=50", configs, "", "Completed updating default config for users");
    check("kafka-configs.sh", "--alter --entity-type clients --entity-default --add-config controller_mutation_rate=3000.5", configs, "", "Completed updating default config for clients");
    check("kafka-configs.sh", "--alter --entity-type ips --entity-name 10.0.0.1 --add-config connection_creation_rate=100", configs, "", "Completed updating config for ip 10.0.0.1");
    check("kafka-configs.sh", "--describe --entity-type users --entity-name alice", configs, "", "Quota configs for user-principal 'alice' are producer_byte_rate=1024.0");
    check("kafka-configs.sh", "--describe --entity-type users --entity-type clients", configs, "", "Quota configs for the default user-principal, client-id 'tools' are .*consumer_byte_rate=2048.0");
    check("kafka-configs.sh", "--describe --entity-type clients", configs, "", "Quota configs for the default client-id are controller_mutation_rate=3000.5");
    check("kafka-configs.sh", "--describe --entity-type ips", configs, "", "Quota configs for ip '10.0.0.1' are connection_creation_rate=100.0");
    check("kafka-configs.sh", "--alter --entity-type clients --entity-default --delete-config controller_mutation_rate", configs, "", "Completed updating default config for clients");
    check("kafka-configs.sh", "--describe --entity-type clients", configs, "", "\\A(?s)(?!.*controller_mutation_rate)");
  }

  static void transactions() {
    Main transactions = org.apache.kafka.tools.TransactionsCommand::main;
    var text = new org.apache.kafka.common.serialization.StringSerializer();
    try (var producer = new org.apache.kafka.clients.producer.KafkaProducer<String, String>(Map.of("bootstrap.servers", BOOTSTRAP, "transactional.id", "tools-open"), text, text)) {
      producer.initTransactions();
      producer.beginTransaction();
      long hourAgo = System.currentTimeMillis() - 3_600_000;
      long offset = producer.send(new org.apache.kafka.clients.producer.ProducerRecord<>("tools", 3, hourAgo, null, "open")).get().offset();
      check("kafka-transactions.sh", "list", transactions, "", "^tools-open\\s+[123]\\s+\\d+\\s+Ongoing");
      check("kafka-transactions.sh", "describe --transactional-id tools-open", transactions, "", "\\stools-open\\s+\\d+\\s+\\d+\\s+Ongoing\\s+60000\\s.*\\stools-3\\s*$");
      check("kafka-transactions.sh", "describe-producers --topic tools --partition 3", transactions, "", "^\\d+\\s+\\d+\\s+-?\\d+\\s+0\\s+\\d+\\s+" + offset + "\\s*$");
      check("kafka-transactions.sh", "find-hanging --topic tools", transactions, "", "\\A(?s)(?!.*tools\\s+3)"); // open for long, but its coordinator knows it
      check("kafka-transactions.sh", "abort --topic tools --partition 3 --start-offset " + offset, transactions, "");
      check("kafka-transactions.sh", "describe-producers --topic tools --partition 3", transactions, "", "^\\d+\\s.*\\sNone\\s*$");
    } catch (Exception error) {
      OUT.printf("FAILED: a transaction that stays open: %s%n", String.valueOf(error).replaceAll("\\s+", " "));
    }
    check("kafka-transactions.sh", "find-hanging --broker-id 1", transactions, "", "^Topic\\s+Partition\\s+ProducerId");
  }

  static void reassignment() {
    Main reassign = org.apache.kafka.tools.reassign.ReassignPartitionsCommand::main;
    Main topics = org.apache.kafka.tools.TopicCommand::main;
    check("kafka-topics.sh", "--create --topic tools-moved --partitions 2", topics, "", "^Created topic tools-moved\\.");
    String plan;
    try {
      var file = java.nio.file.Files.createTempFile("kontiki-reassign", ".json");
      file.toFile().deleteOnExit();
      java.nio.file.Files.writeString(file, "{\"version\":1,\"partitions\":[{\"topic\":\"tools-moved\",\"partition\":0,\"replicas\":[3,1]},{\"topic\":\"tools-moved\",\"partition\":1,\"replicas\":[2,3,1]}]}");
      plan = "--reassignment-json-file " + file;
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
    Main configs = org.apache.kafka.tools.ConfigCommand::main;
    String rates = "leader\\.replication\\.throttled\\.rate=50000000(?s).*follower\\.replication\\.throttled\\.rate=50000000|follower\\.replication\\.throttled\\.rate=50000000(?s).*leader\\.replication\\.throttled\\.rate=50000000";
    check("kafka-reassign-partitions.sh", plan + " --execute --throttle 50000000", reassign, "", "The inter-broker throttle limit was set to 50000000 B/s", "Successfully started partition reassignments for tools-moved-0,tools-moved-1");
    check("kafka-configs.sh", "--describe --entity-type brokers --entity-name 1", configs, "", rates);
    check("kafka-configs.sh", "--describe --entity-type topics --entity-name tools-moved", configs, "", "leader\\.replication\\.throttled\\.replicas=[0-9:,]+");
    check("kafka-reassign-partitions.sh", plan + " --verify", reassign, "", "Reassignment of partition tools-moved-0 is completed", "Reassignment of partition tools-moved-1 is completed", "Clearing broker-level throttles on brokers 1,2,3", "Clearing topic-level throttles on topic tools-moved");
    check("kafka-configs.sh", "--describe --entity-type brokers --entity-name 1", configs, "", "\\A(?s)(?!.*throttled)");
    check("kafka-configs.sh", "--alter --entity-type brokers --entity-name 1 --add-config leader.replication.throttled.rate=1000000", configs, "", "Completed updating config for broker 1");
    check("kafka-configs.sh", "--alter --entity-type brokers --entity-name 1 --delete-config leader.replication.throttled.rate", configs, "", "Completed updating config for broker 1");
    check("kafka-reassign-partitions.sh", "--list", reassign, "", "No partition reassignments found");
    check("kafka-topics.sh", "--describe --topic tools-moved", topics, "", "Partition: 0\\s+Leader: [31]\\s+Replicas: 3,1\\s");
    check("kafka-topics.sh", "--delete --topic tools-moved", topics, "");
  }

  static void cluster() {
    Main quorum = org.apache.kafka.tools.MetadataQuorumCommand::main;
    check("kafka-metadata-quorum.sh", "describe --status", quorum, "", "LeaderId:\\s+[123]", "CurrentVoters:.*1.*2.*3");
    check("kafka-metadata-quorum.sh", "describe --replication", quorum, "", "Leader", "Follower");
    if (OURS) voters(quorum);
    check("kafka-broker-api-versions.sh", "", org.apache.kafka.tools.BrokerApiVersionsCommand::main, "", "id: 1 ", "Produce\\(0\\)", "Fetch\\(1\\)");
    check("kafka-log-dirs.sh", "--describe --topic-list tools", org.apache.kafka.tools.LogDirsCommand::main, "", "\"partition\":\"tools-0\"");
    check("kafka-leader-election.sh", "--election-type preferred --topic tools --partition 0", org.apache.kafka.tools.LeaderElectionCommand::main, "", "Valid replica already elected|Successfully completed");
  }

  /** A follower of the quorum loses its vote by the tool, and gets it back by the client that the tool is made of: add-controller itself reads a controller's own files. */
  static void voters(Main quorum) {
    try (var admin = org.apache.kafka.clients.admin.Admin.create(Map.<String, Object>of("bootstrap.servers", BOOTSTRAP))) {
      var info = admin.describeMetadataQuorum().quorumInfo().get();
      var voter = info.voters().stream().filter(one -> one.replicaId() != info.leaderId()).findFirst().orElseThrow();
      int id = voter.replicaId();
      var directory = voter.replicaDirectoryId();
      check("kafka-metadata-quorum.sh", "remove-controller --controller-id " + id + " --controller-directory-id " + directory, quorum, "", "Removed\\s+KRaft\\s+controller\\s+" + id);
      check("kafka-metadata-quorum.sh", "describe --replication", quorum, "", "^" + id + "\\s.*Observer");
      admin.addRaftVoter(id, directory, new HashSet<>(info.nodes().get(id).endpoints())).all().get();
      check("kafka-metadata-quorum.sh", "describe --replication", quorum, "", "^" + id + "\\s.*Follower");
    } catch (Exception error) {
      OUT.printf("FAILED: voters by the admin client: %s%n", String.valueOf(error).replaceAll("\\s+", " "));
    }
  }

  /** What is told of a cluster as a whole, and refused while there is no authorizer. */
  static void administration() {
    check("kafka-features.sh", "describe", org.apache.kafka.tools.FeatureCommand::main, "", "^Feature: metadata.version\\s.*FinalizedVersionLevel: " + (OURS ? "4\\.3-IV0" : "4\\.4-IV2") + "\\s+Epoch: \\d+", "^Feature: kraft.version\\s.*FinalizedVersionLevel: " + (OURS ? 1 : 0) + "\\s", "^Feature: transaction.version\\s.*FinalizedVersionLevel: 2\\s", "^Feature: group.version\\s.*FinalizedVersionLevel: 1\\s");
    check("kafka-acls.sh", "--list", org.apache.kafka.tools.AclCommand::main, "", 1, "SecurityDisabledException: No Authorizer is configured on the broker");
    check("kafka-client-metrics.sh", "--list", org.apache.kafka.tools.ClientMetricsCommand::main, "", "\\A\\s*\\z");
    check("kafka-cluster.sh", "cluster-id", CLUSTER, "", "^Cluster ID: \\S{22}$");
  }

  /** Its command comes before the servers. */
  static final Main CLUSTER = given -> {
    var line = new ArrayList<>(List.of(given));
    line.add(0, line.remove(2));
    org.apache.kafka.tools.ClusterTool.main(line.toArray(String[]::new));
  };

  /** A fourth broker joins, is killed, and is forgotten by the tool. */
  static void gone() {
    Process broker = null;
    File folder = null;
    try (var admin = org.apache.kafka.clients.admin.Admin.create(Map.<String, Object>of("bootstrap.servers", BOOTSTRAP)); var free = new java.net.ServerSocket(0)) {
      var voters = new StringJoiner(",");
      for (var node : admin.describeMetadataQuorum().quorumInfo().get().nodes().values()) for (var at : node.endpoints()) voters.add(node.nodeId() + "@" + at.host() + ":" + at.port());
      folder = java.nio.file.Files.createTempDirectory("kontiki-gone").toFile();
      var config = new File(folder, "server.properties");
      int port = free.getLocalPort();
      free.close();
      java.nio.file.Files.write(config.toPath(), List.of("node.id=9", "process.roles=broker", "controller.quorum.voters=" + voters, "controller.listener.names=CONTROLLER", "listeners=PLAINTEXT://127.0.0.1:" + port, "log.dirs=" + folder + "/data"));
      broker = new ProcessBuilder("node", "../../../dist/main.js", "node", "--config", config.getPath()).redirectErrorStream(true).redirectOutput(new File(folder, "log")).start();
      for (int i = 0; admin.describeCluster().nodes().get().stream().noneMatch(node -> node.id() == 9); i++) {
        if (i == 300) throw new IllegalStateException("it does not join: " + java.nio.file.Files.readString(new File(folder, "log").toPath()));
        Thread.sleep(100);
      }
      broker.destroyForcibly().waitFor();
      check("kafka-cluster.sh", "list-endpoints --include-fenced-brokers", CLUSTER, "", "^9\\s+127.0.0.1\\s");
      check("kafka-cluster.sh", "unregister --id 9", CLUSTER, "", "^Broker 9 is no longer registered\\.$");
      check("kafka-cluster.sh", "list-endpoints --include-fenced-brokers", CLUSTER, "", "^3\\s+127.0.0.1\\s", "\\A(?s)(?!.*\\n9\\s)");
    } catch (Exception error) {
      OUT.printf("FAILED: a broker that is gone: %s%n", String.valueOf(error).replaceAll("\\s+", " "));
    } finally {
      if (broker != null) broker.destroyForcibly();
      try {
        if (folder != null) org.apache.kafka.common.utils.Utils.delete(folder);
      } catch (IOException error) {
        throw new UncheckedIOException(error);
      }
    }
  }
}
