import java.io.*;
import java.net.*;
import java.nio.file.*;
import java.util.*;
import kafka.server.*;
import kafka.tools.StorageTool;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.common.utils.Time;

/** A newly formatted combined node in this JVM, on free loopback ports, with the topics that hostile.ndjson uses. */
record Broker(KafkaRaftServer server, int clientPort, int controllerPort) implements AutoCloseable {
  /**
   * Clients are told a fixed port, so that responses are reproducible. Nothing connects to that port. Retention is
   * disabled, because the recorded requests have old timestamps.
   */
  private static final String SETTINGS = """
      node.id=1
      process.roles=broker,controller
      listeners=PLAINTEXT://127.0.0.1:%1$d,CONTROLLER://127.0.0.1:%2$d,INTERNAL://127.0.0.1:%3$d
      advertised.listeners=PLAINTEXT://127.0.0.1:19092,CONTROLLER://127.0.0.1:%2$d,INTERNAL://127.0.0.1:%3$d
      listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,INTERNAL:PLAINTEXT
      inter.broker.listener.name=INTERNAL
      controller.listener.names=CONTROLLER
      controller.quorum.bootstrap.servers=127.0.0.1:%2$d
      log.dirs=broker-data
      log.retention.ms=-1
      auto.create.topics.enable=false
      offsets.topic.num.partitions=1
      offsets.topic.replication.factor=1
      transaction.state.log.num.partitions=1
      transaction.state.log.replication.factor=1
      transaction.state.log.min.isr=1
      share.coordinator.state.topic.replication.factor=1
      share.coordinator.state.topic.min.isr=1
      """;

  static Broker start() throws Exception {
    int[] ports = freePorts();
    String text = SETTINGS.formatted(ports[0], ports[1], ports[2]);
    Files.writeString(Path.of("server.properties"), text);
    String[] format = {"format", "--standalone", "-t", "Z29sZGVuLXZlY3RvcnMtMQ", "-c", "server.properties"};
    StorageTool.execute(format, new PrintStream(OutputStream.nullOutputStream()));
    Properties properties = new Properties();
    properties.load(new StringReader(text));
    var server = new KafkaRaftServer(KafkaConfig.fromProps(properties, false), Time.SYSTEM);
    server.startup();
    try (Admin admin = Admin.create(Map.<String, Object>of("bootstrap.servers", "127.0.0.1:" + ports[2]))) {
      admin.createTopics(List.of(
          topic("hostile", Map.of()),
          topic("small", Map.of("max.message.bytes", "200")),
          topic("compacted", Map.of("cleanup.policy", "compact")))).all().get();
      // These calls create the coordinators' topics, and retry until the coordinators have loaded them.
      admin.listConsumerGroupOffsets("g").all().get();
      admin.describeTransactions(List.of("g")).all().toCompletionStage().exceptionally(notFound -> null)
          .toCompletableFuture().get();
    }
    return new Broker(server, ports[0], ports[1]);
  }

  private static NewTopic topic(String name, Map<String, String> settings) {
    return new NewTopic(name, 1, (short) 1).configs(settings);
  }

  private static int[] freePorts() throws IOException {
    InetAddress host = InetAddress.getByName("127.0.0.1");
    try (var a = new ServerSocket(0, 1, host);
        var b = new ServerSocket(0, 1, host);
        var c = new ServerSocket(0, 1, host)) {
      return new int[] {a.getLocalPort(), b.getLocalPort(), c.getLocalPort()};
    }
  }

  @Override
  public void close() {
    server.shutdown();
    server.awaitShutdown();
  }
}
