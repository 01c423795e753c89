// All clients of one row, by Apache Kafka's Java client. They outlive the servers. Each line of the input is a command, and gets one line:
// "done ..." or "failed ...".

import java.io.*;
import java.nio.file.*;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.serialization.*;

public class Clients {
  /** Longer than any row: no client gives up because the servers are away. */
  static final int PATIENCE_MS = 840_000;
  static final String SERVERS = System.getProperty("servers");
  static final short REPLICAS = Short.parseShort(System.getProperty("replicas"));
  static final String PASSWORD = "the same as before";
  static final String TRUSTSTORE = System.getProperty("truststore");
  /** The number of brokers that are stopped on purpose. */
  static int absent;

  /** What this version of Kafka can do. */
  static boolean has(String feature) {
    return List.of(System.getProperty("features").split(",")).contains(feature);
  }

  /** At the listener for users, where ACLs apply. Whoever comes by the other one is a super user. */
  static Map<String, Object> login(String user, String mechanism, String password) {
    String module = has("scram") ? "scram.ScramLoginModule" : "plain.PlainLoginModule";
    return Map.of(
      "bootstrap.servers", System.getProperty("secured"),
      "security.protocol", TRUSTSTORE == null ? "SASL_PLAINTEXT" : "SASL_SSL",
      "sasl.mechanism", has("scram") ? mechanism : "PLAIN",
      "sasl.jaas.config", "org.apache.kafka.common.security." + module + " required username=\"" + user + "\" password=\"" + password + "\";");
  }

  static Map<String, Object> alice() {
    return login("alice", "SCRAM-SHA-256", PASSWORD);
  }

  @SafeVarargs
  static Map<String, Object> settings(Map<String, Object>... parts) {
    var all = new HashMap<String, Object>(Map.of("bootstrap.servers", SERVERS, "enable.metrics.push", false));
    if (TRUSTSTORE != null) all.put("ssl.truststore.location", TRUSTSTORE);
    for (var part : parts) all.putAll(part);
    return all;
  }

  @SafeVarargs
  static KafkaProducer<String, String> producer(Map<String, Object>... parts) {
    var patient = Map.<String, Object>of("delivery.timeout.ms", PATIENCE_MS, "max.block.ms", PATIENCE_MS, "transaction.timeout.ms", PATIENCE_MS);
    return new KafkaProducer<>(settings(patient, settings(parts)), new StringSerializer(), new StringSerializer());
  }

  @SafeVarargs
  static KafkaConsumer<String, String> consumer(Map<String, Object>... parts) {
    var usual = Map.<String, Object>of("enable.auto.commit", false, "auto.offset.reset", "earliest", "fetch.max.wait.ms", 50);
    return new KafkaConsumer<>(settings(usual, settings(parts)), new StringDeserializer(), new StringDeserializer());
  }

  /** A question that fails is asked again: servers are starting. */
  static void until(String what, Callable<Boolean> holds) throws Exception {
    long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(180);
    for (Exception fault = null; ; Thread.sleep(100)) {
      try {
        if (holds.call()) return;
        fault = null;
      } catch (Exception error) {
        fault = error;
      }
      if (System.nanoTime() > end) throw new IllegalStateException("not within 180 s: " + what, fault);
    }
  }

  static void require(boolean holds, String otherwise) {
    if (!holds) throw new IllegalStateException(otherwise);
  }

  /** All brokers are there, and each partition has a leader and all replicas in sync. */
  static void awaitReady(Admin admin) throws Exception {
    until("all replicas are in sync", () -> {
      if (admin.describeCluster().nodes().get().size() < SERVERS.split(",").length - absent) return false;
      // A broker on ZooKeeper answers before its controller has told it of any topic.
      var topics = topics(admin);
      if (topics.isEmpty() && Fill.written > 0) return false;
      return topics.values().stream().flatMap(topic -> topic.partitions().stream())
        .allMatch(partition -> partition.leader() != null && partition.leader().id() >= 0 && partition.isr().size() == partition.replicas().size() - absent);
    });
  }

  static SortedMap<String, TopicDescription> topics(Admin admin) throws Exception {
    var names = admin.listTopics(new ListTopicsOptions().listInternal(true)).names().get();
    return new TreeMap<>(admin.describeTopics(names).allTopicNames().get());
  }

  static String run(Admin admin, String[] words) throws Exception {
    switch (words[0]) {
      case "ready" -> awaitReady(admin);
      case "absent" -> absent = Integer.parseInt(words[1]);
      case "create" -> Fill.create(admin);
      case "write" -> Fill.write();
      case "elect" -> Fill.moveLeaders(admin);
      case "complete" -> Fill.complete(admin);
      case "read" -> Files.write(Path.of(words[1]), Reading.all(admin));
      case "guards" -> Reading.checkGuards();
      case "commit" -> Fill.commitOpenTransaction();
      case "change" -> Fill.change(admin);
      case "load" -> Load.start();
      case "progress" -> Load.awaitProgress();
      case "acknowledged" -> { return Load.acknowledgedEnds(); }
      case "verify" -> { return Load.stopAndVerify(); }
      default -> throw new IllegalArgumentException(words[0]);
    }
    return "";
  }

  public static void main(String[] none) throws Exception {
    var input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      try (var admin = Admin.create(settings())) {
        System.out.println("done " + run(admin, line.split(" ", 2)));
      } catch (Exception error) {
        error.printStackTrace();
        System.out.println(("failed " + error + (error.getCause() == null ? "" : ": " + error.getCause())).replace('\n', ' '));
      }
    }
    Runtime.getRuntime().halt(0);
  }
}
