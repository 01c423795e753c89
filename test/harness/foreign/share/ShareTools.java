// Apache Kafka's tools for share groups and client metrics. They run after the checks of ShareChecks, in the same JVM. One line a check.

import java.net.URI;
import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import java.util.regex.Pattern;
import java.util.stream.*;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.utils.internals.Exit;
import org.apache.kafka.tools.*;
import org.apache.kafka.tools.consumer.ConsoleShareConsumer;
import org.apache.kafka.tools.consumer.group.ShareGroupCommand;

public class ShareTools extends JavaTools {
  static final Main CONFIGS = org.apache.kafka.tools.ConfigCommand::main;
  static final List<Runnable> HOOKS = new ArrayList<>();

  /** A tool with what it does when its process ends. */
  static Main whole(Main main) {
    return arguments -> {
      try {
        main.run(arguments);
      } finally {
        for (var hook : HOOKS) hook.run();
        HOOKS.clear();
      }
    };
  }

  public static void main(String[] arguments) throws Exception {
    ShareChecks.run();
    Exit.setExitProcedure((with, message) -> end(with));
    Exit.setShutdownHookAdder((name, hook) -> HOOKS.add(hook));
    JavaClients.admin = Admin.create(Map.of("bootstrap.servers", BOOTSTRAP));
    shareGroups();
    consumers();
    clientMetrics();
    supported();
    System.exit(0);
  }

  static void shareGroups() throws Exception {
    var queue = new ShareChecks.Queue("tools", 1);
    String name = queue.name, group = "--group " + name, entity = "--entity-type groups --entity-name " + name;
    queue.fill(0, 3);
    check("kafka-configs.sh", "--alter " + entity + " --add-config share.record.lock.duration.ms=20000,share.delivery.count.limit=4", CONFIGS, "", "Completed updating config for group " + name);
    check("kafka-configs.sh", "--describe " + entity, CONFIGS, "", "share.record.lock.duration.ms=20000 .*DYNAMIC_GROUP_CONFIG", "share.delivery.count.limit=4 ");
    check("kafka-configs.sh", "--describe --all " + entity, CONFIGS, "", "share.isolation.level=read_uncommitted ", "consumer.session.timeout.ms=\\d+ ", "streams.num.standby.replicas=0 ");
    check("kafka-configs.sh", "--alter " + entity + " --add-config share.auto.offset.reset=sometimes", CONFIGS, "", 1);
    String console = group + " --topic " + name + " --timeout-ms 20000 --formatter-property print.delivery=true --command-property fetch.max.wait.ms=100 --max-messages ";
    check("kafka-console-share-consumer.sh", console + "3", whole(ConsoleShareConsumer::main), "", "\\ADelivery:1\t0\nDelivery:1\t1\nDelivery:1\t2\n\\z");
    Main groups = ShareGroupCommand::main;
    check("kafka-share-groups.sh", "--list --state", groups, "", "^" + name + "\\s+Empty");
    check("kafka-groups.sh", "--list --share", GroupsCommand::main, "", "^" + name + "\\s+Share\\s+share");
    queue.fill(3, 5);
    check("kafka-share-groups.sh", "--describe " + group, groups, "", "START-OFFSET\\s+LAG", "^" + name + "\\s+" + name + "\\s+0\\s+\\d+\\s+2\\s*$");
    check("kafka-share-groups.sh", "--reset-offsets --to-earliest --execute --topic " + name + " " + group, groups, "", "^" + name + "\\s+" + name + "\\s+0\\s+0");
    try (var member = queue.join(Map.of("client.id", "tools-member"))) {
      JavaClients.check("after the tool's reset all records come again", () -> JavaClients.equal(ShareChecks.work(member, 5, null), ShareChecks.delivered(0, 5, 1)));
      check("kafka-share-groups.sh", "--describe --members --verbose " + group, groups, "", "^" + name + "\\s+\\S+\\s+/127.0.0.1\\s+tools-member\\s.*" + name + ":0");
      check("kafka-share-groups.sh", "--describe --state --verbose " + group, groups, "", "^" + name + "\\s+127.0.0.1:\\d+\\s+\\(\\d+\\)\\s+Stable\\s+\\d+\\s+\\d+\\s+1");
    }
    check("kafka-share-groups.sh", "--delete-offsets --topic " + name + " " + group, groups, "", "^" + name + "\\s+Successful");
    check("kafka-share-groups.sh", "--delete " + group, groups, "", "was successful");
  }

  static void consumers() throws Exception {
    var verified = new ShareChecks.Queue("verifiable", 1);
    verified.fill(0, 10);
    check("kafka-verifiable-share-consumer.sh", "--topic " + verified.name + " --group-id " + verified.name + " --max-messages 10 --acknowledgement-mode sync --offset-reset-strategy earliest", VerifiableShareConsumer::main, "",
      "\"name\":\"offset_reset_strategy_set\"", "\"name\":\"records_consumed\",\"count\":10,", "\"name\":\"offsets_acknowledged\",\"count\":10,.*\"success\":true", "\"name\":\"shutdown_complete\"");
    var measured = new ShareChecks.Queue("performance", 3);
    JavaClients.send(measured.name, JavaClients.numbers(0, 3000), null, Map.of());
    check("kafka-share-consumer-perf-test.sh", "--topic " + measured.name + " --group " + measured.name + " --num-records 3000 --threads 2 --timeout 20000 --command-property fetch.max.wait.ms=100", ShareConsumerPerformance::main, "", "data.consumed.in.nMsg", "^[\\d :-]+, [\\d :-]+, [\\d.]+, [\\d.]+, [\\d.]+, 3000, \\d+$");
  }

  static void clientMetrics() {
    Main metrics = ClientMetricsCommand::main;
    check("kafka-client-metrics.sh", "--alter --name producers --metrics org.apache.kafka.producer. --interval 200 --match client_id=pushing.*", metrics, "", "Altered client metrics config for producers");
    check("kafka-client-metrics.sh", "--list", metrics, "", "^producers$");
    check("kafka-client-metrics.sh", "--describe --name producers", metrics, "", "interval.ms=200$", "metrics=org.apache.kafka.producer.$", "match=client_id=pushing.\\*$");
    if (OURS) JavaClients.check("what a subscribed producer pushes is on /metrics, under its client id", () -> { // Apache Kafka needs a plugin for that
      try (var producer = JavaClients.producer(Map.of("client.id", "pushing-java")); var other = JavaClients.producer(Map.of("client.id", "silent-java"))) {
        producer.clientInstanceId(Duration.ofSeconds(30));
        for (var one : List.of(other, producer)) for (int i = 0; i < 7; i++) one.send(new ProducerRecord<>(JavaClients.NAME + "-share-tools", "counted")).get();
        var sent = Pattern.compile("^\\w*producer_record_send_total\\{[^}]*client_id=\"pushing-java\"[^}]*} 7$", Pattern.MULTILINE);
        JavaClients.until("its seven records are counted", () -> sent.matcher(scraped()).find());
        JavaClients.equal(scraped().contains("silent-java"), false);
      }
    });
    check("kafka-client-metrics.sh", "--delete --name producers", metrics, "", "Deleted client metrics config for producers");
  }

  /** The metrics of all nodes. */
  static String scraped() throws Exception {
    var all = new StringBuilder();
    for (var address : Files.readString(Path.of(System.getenv("KONTIKI_DATA"), "http")).split(","))
      try (var body = URI.create("http://" + address + "/metrics").toURL().openStream()) { all.append(new String(body.readAllBytes())); }
    return all.toString();
  }

  static void supported() throws Exception {
    check("kafka-features.sh", "describe", FeatureCommand::main, "", "^Feature: share.version\\s.*FinalizedVersionLevel: [12]\\s", "^Feature: streams.version\\s.*FinalizedVersionLevel: 1\\s", "\\A(?s)(?!.*Feature: (?!kraft)[^\\n]*FinalizedVersionLevel: 0\\s)");
    if (!OURS) return;
    var page = Files.readString(Path.of("../../../docs/reference/protocol.md")).split("<!-- APIs not spoken")[1].split("<!-- end")[0];
    var listed = Pattern.compile("\\((\\d+)\\)").matcher(page).results().map(found -> found.group(1)).collect(Collectors.joining("|"));
    check("kafka-broker-api-versions.sh", "", BrokerApiVersionsCommand::main, "", "ShareFetch\\(78\\): 1 to 2", "\\A(?s)(?!.*\\((?!(" + listed + ")\\))\\d+\\): UNSUPPORTED)");
  }
}
