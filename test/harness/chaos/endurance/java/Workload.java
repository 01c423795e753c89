import java.io.*;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.resource.*;

/**
 * The clients of an endurance run. They print one line for each observation, which ../ledger.ts checks.
 *
 * <pre>Workload prepare|run|dump DIRECTORY [HISTORY_RECORDS]</pre>
 *
 * DIRECTORY contains admin.properties and app.properties. In "run", a line on standard input stops the producers, and
 * the end of the input stops everything else.
 */
public class Workload {
  static final Map<String, Integer> PARTITIONS =
      new TreeMap<>(Map.of("orders", 12, "invoices", 12, "jobs", 3, "accounts", 4, "history", 50, "events", 3, "uploads", 1));
  static final int IDLE_PARTITIONS = 200;
  static final Lifetime SMALL_SEGMENTS = Lifetime.seconds(480);
  static final PrintStream OUT = new PrintStream(new BufferedOutputStream(new FileOutputStream(FileDescriptor.out)));

  static String directory;
  static volatile boolean producing = true;
  static volatile boolean running = true;

  public static void main(String[] args) throws Exception {
    directory = args[1];
    Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
      error.printStackTrace();
      OUT.flush();
      Runtime.getRuntime().halt(1);
    });
    Executors.newSingleThreadScheduledExecutor().scheduleAtFixedRate(OUT::flush, 0, 100, TimeUnit.MILLISECONDS);
    switch (args[0]) {
      case "prepare" -> prepare(Integer.parseInt(args[2]));
      case "run" -> run(Integer.parseInt(args[2]));
      case "dump" -> Readers.dump();
      default -> throw new IllegalArgumentException(args[0]);
    }
    OUT.flush();
    System.exit(0);
  }

  static void prepare(int historyRecords) throws Exception {
    Map<String, Map<String, String>> configs = Map.of(
        "accounts", Map.of("cleanup.policy", "compact", "min.cleanable.dirty.ratio", "0.1"),
        "events", Map.of("remote.storage.enable", "true", "local.retention.ms", "10000", "segment.ms", "1000"),
        "history", Map.of("retention.ms", "-1", "segment.ms", Long.toString(Long.MAX_VALUE)));
    List<NewTopic> topics = new ArrayList<>(List.of(new NewTopic("idle", IDLE_PARTITIONS, (short) 3)));
    PARTITIONS.forEach((name, count) ->
        topics.add(new NewTopic(name, count, (short) 3).configs(configs.getOrDefault(name, Map.of()))));
    List<AclBinding> acls = new ArrayList<>();
    for (String name : PARTITIONS.keySet()) acls.add(allow(ResourceType.TOPIC, name, PatternType.LITERAL));
    for (ResourceType type : List.of(ResourceType.TOPIC, ResourceType.GROUP, ResourceType.TRANSACTIONAL_ID))
      acls.add(allow(type, "app-", PatternType.PREFIXED));
    try (Admin admin = Admin.create(settings("admin"))) {
      admin.createTopics(topics).all().get();
      admin.createAcls(acls).all().get();
      var credential = new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_512, 4096);
      var user = new UserScramCredentialUpsertion("app", credential, System.getenv("APP_PASSWORD"));
      admin.alterUserScramCredentials(List.of(user)).all().get();
      var earliest = new AlterConfigOp(new ConfigEntry("share.auto.offset.reset", "earliest"), AlterConfigOp.OpType.SET);
      var group = new ConfigResource(ConfigResource.Type.GROUP, "app-workers");
      admin.incrementalAlterConfigs(Map.of(group, List.of(earliest))).all().get();
    }
    Writers.fillHistory(historyRecords);
  }

  static AclBinding allow(ResourceType type, String name, PatternType pattern) {
    return new AclBinding(
        new ResourcePattern(type, name, pattern),
        new AccessControlEntry("User:app", "*", AclOperation.ALL, AclPermissionType.ALLOW));
  }

  static void run(int historyRecords) throws Exception {
    List<Thread> producers = List.of(
        start("orders", () -> Writers.produce("orders", 400, 0)),
        start("accounts", () -> Writers.produce("accounts", 200, 0)),
        start("jobs", () -> Writers.produce("jobs", 40, 0)),
        start("events", () -> Writers.produce("events", 25, 0)),
        start("history", () -> Writers.produce("history", 1, historyRecords)));
    List<Thread> others = new ArrayList<>(List.of(
        repeat("invoices", () -> Readers.consume("invoices", "app-invoices", "classic")),
        repeat("replay", Readers::replayHistory),
        repeat("replay-tiered", Readers::replayEvents),
        repeat("slow-consumer", SlowClients::readSlowly),
        repeat("slow-producer", SlowClients::upload),
        repeat("stalled-local", () -> SlowClients.stall("history")),
        repeat("stalled-tiered", () -> SlowClients.stall("events")),
        repeat("scan", Readers::scanAccountsAndWait),
        repeat("warm-up", Workload::endSmallSegments),
        repeat("churn", Churn::cycle)));
    for (int i = 1; i <= 2; i++) {
      others.add(repeat("audit-" + i, () -> Readers.consume("orders", "app-audit", "consumer")));
      others.add(repeat("billing-" + i, new Billing(i)::generation));
      others.add(repeat("worker-" + i, Readers::work));
    }
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    input.readLine();
    producing = false;
    for (Thread thread : producers) thread.join();
    say("stopped");
    input.readLine();
    running = false;
    for (Thread thread : others) thread.join();
  }

  /** The tiered topic first rolls every second, so that the brokers' manifest caches fill during the warm-up. */
  static void endSmallSegments() throws Exception {
    SMALL_SEGMENTS.await();
    try (Admin admin = Admin.create(settings("admin"))) {
      var reset = new AlterConfigOp(new ConfigEntry("segment.ms", null), AlterConfigOp.OpType.DELETE);
      var topic = new ConfigResource(ConfigResource.Type.TOPIC, "events");
      admin.incrementalAlterConfigs(Map.of(topic, List.of(reset))).all().get();
    }
    Lifetime.seconds(Integer.MAX_VALUE).await();
  }

  interface Task {
    void run() throws Exception;
  }

  static Thread start(String name, Task task) {
    Thread thread = new Thread(() -> {
      try {
        task.run();
      } catch (Exception error) {
        throw new IllegalStateException(error);
      }
    }, name);
    thread.start();
    return thread;
  }

  /** Restarts a client after an error, as a supervisor restarts an application. */
  static Thread repeat(String name, Task task) {
    return start(name, () -> {
      while (running) {
        try {
          task.run();
        } catch (KafkaException | ExecutionException error) {
          error.printStackTrace();
          say("error", name, rootCause(error));
          Thread.sleep(1_000);
        }
      }
    });
  }

  static String rootCause(Throwable error) {
    return error.getCause() == null ? error.getClass().getSimpleName() : rootCause(error.getCause());
  }

  static Properties settings(String user, Object... pairs) throws IOException {
    Properties settings = new Properties();
    try (Reader file = new FileReader(directory + "/" + user + ".properties")) {
      settings.load(file);
    }
    for (int i = 0; i < pairs.length; i += 2) settings.put(pairs[i], pairs[i + 1].toString());
    return settings;
  }

  static void say(Object... words) {
    StringJoiner line = new StringJoiner(" ");
    for (Object word : words) line.add(String.valueOf(word));
    OUT.println(line);
  }

  /** A deadline that also expires when the run ends. */
  record Lifetime(long endNanos) {
    static Lifetime seconds(int seconds) {
      return new Lifetime(System.nanoTime() + TimeUnit.SECONDS.toNanos(seconds));
    }

    boolean remains() {
      return running && System.nanoTime() < endNanos;
    }

    void await() throws InterruptedException {
      while (remains()) Thread.sleep(100);
    }
  }
}
