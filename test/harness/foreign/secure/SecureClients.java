// Apache Kafka's Java client and its tools at listeners that let nobody in who does not belong. One line a check.

import java.io.*;
import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.regex.Pattern;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.*;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.common.utils.internals.Exit;

public class SecureClients {
  static final String FOLDER = System.getenv("SECURE_FOLDER") + "/";
  static final String PASSWORD = System.getenv("SECURE_PASSWORD");
  static final String SSL = System.getenv("SECURE_SSL"), SASL = System.getenv("SECURE_SASL"), SHORT = System.getenv("SECURE_SHORT");
  /** Whoever is refused learns so at once, not when the client's patience ends. */
  static final long AT_ONCE_MS = 5_000, PATIENCE_MS = 15_000;
  static final PrintStream OUT = System.out;

  interface Body { void run() throws Exception; }

  static void check(String what, Body body) {
    long began = System.nanoTime();
    try {
      body.run();
      OUT.printf("ok: %s (%d ms)%n", what, (System.nanoTime() - began) / 1_000_000);
    } catch (Throwable error) {
      error.printStackTrace();
      OUT.printf("FAILED: %s: %s%n", what, String.valueOf(error).replaceAll("\\s+", " "));
    }
  }

  public static void main(String[] arguments) throws Exception {
    check("java: TLS with a certificate: writes and reads", () -> writesAndReads(tls("alice")));
    for (String mechanism : List.of("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"))
      check("java: " + mechanism + ": writes and reads", () -> writesAndReads(login(mechanism, PASSWORD)));
    check("java: OAUTHBEARER: writes and reads", () -> writesAndReads(bearer("token")));

    for (String mechanism : List.of("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"))
      refused("a wrong password by " + mechanism, login(mechanism, "wrong"), SaslAuthenticationException.class, "Authentication failed.*(Invalid username or password|invalid credentials with SASL mechanism " + mechanism + ")");
    refused("a token that somebody else has signed", bearer("forged-token"), SaslAuthenticationException.class, "invalid_token|Authentication failed");
    refused("a certificate of an unknown authority", tls("stranger"), SslAuthenticationException.class, "");
    refused("a certificate that has expired", tls("late"), SslAuthenticationException.class, "");
    refused("no certificate", with(tls("alice"), "ssl.keystore.location", null, "ssl.keystore.type", null), SslAuthenticationException.class, "");
    refused("a server of an unknown authority", with(tls("alice"), "ssl.truststore.location", FOLDER + "stranger-ca.pem"), SslAuthenticationException.class, "SSL handshake failed");
    check("java: a topic that it may not see: TopicAuthorizationException to its writer and to its reader, at once", () -> {
      quickly(() -> thrown(TopicAuthorizationException.class, "closed", () -> write(tls("alice"), "closed", "no")));
      quickly(() -> thrown(TopicAuthorizationException.class, "closed", () -> read(tls("alice"), "closed", "no")));
    });

    Exit.setExitProcedure((with, message) -> end(with));
    Exit.setHaltProcedure((with, message) -> end(with));
    tools();

    long left = Long.parseLong(System.getenv("SECURE_SHORT_UNTIL")) * 1000 + 1000 - System.currentTimeMillis();
    if (left > 0) Thread.sleep(left);
    refused("a server whose certificate has expired", with(tls("alice"), "bootstrap.servers", SHORT), SslAuthenticationException.class, "SSL handshake failed");
    System.exit(0);
  }

  // ---- who they are

  static Map<String, Object> with(Map<String, Object> settings, String... changes) {
    var changed = new HashMap<>(settings);
    for (int i = 0; i < changes.length; i += 2) {
      if (changes[i + 1] == null) changed.remove(changes[i]);
      else changed.put(changes[i], changes[i + 1]);
    }
    return changed;
  }

  static Map<String, Object> tls(String who) {
    return with(Map.of(), "bootstrap.servers", SSL, "security.protocol", "SSL", "ssl.truststore.type", "PEM", "ssl.truststore.location", FOLDER + "ca.pem",
      "ssl.keystore.type", "PEM", "ssl.keystore.location", FOLDER + who + ".pem");
  }

  static Map<String, Object> sasl(String mechanism, String module) {
    return with(Map.of(), "bootstrap.servers", SASL, "security.protocol", "SASL_SSL", "ssl.truststore.type", "PEM", "ssl.truststore.location", FOLDER + "ca.pem",
      "sasl.mechanism", mechanism, "sasl.jaas.config", "org.apache.kafka.common.security." + module + ";");
  }

  static Map<String, Object> login(String mechanism, String password) {
    String module = mechanism.equals("PLAIN") ? "plain.PlainLoginModule" : "scram.ScramLoginModule";
    return sasl(mechanism, module + " required username=\"alice\" password=\"" + password.replace("\"", "\\\"") + "\"");
  }

  static Map<String, Object> bearer(String token) {
    String url = "file://" + FOLDER + token;
    System.setProperty("org.apache.kafka.sasl.oauthbearer.allowed.urls", url);
    return with(sasl("OAUTHBEARER", "oauthbearer.OAuthBearerLoginModule required"), "sasl.oauthbearer.token.endpoint.url", url,
      "sasl.login.callback.handler.class", "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler");
  }

  // ---- what they do

  static void writesAndReads(Map<String, Object> settings) throws Exception {
    String value = UUID.randomUUID().toString();
    write(settings, "open", value);
    read(settings, "open", value);
  }

  static void write(Map<String, Object> settings, String topic, String value) throws Exception {
    var all = with(settings, "max.block.ms", "" + PATIENCE_MS);
    try (var producer = new KafkaProducer<>(all, new StringSerializer(), new StringSerializer())) {
      producer.send(new ProducerRecord<>(topic, value)).get(PATIENCE_MS, TimeUnit.MILLISECONDS);
    }
  }

  static void read(Map<String, Object> settings, String topic, String value) throws Exception {
    var all = with(settings, "group.id", "java-" + UUID.randomUUID(), "auto.offset.reset", "earliest", "default.api.timeout.ms", "" + PATIENCE_MS);
    try (var consumer = new KafkaConsumer<>(all, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(topic));
      long end = System.currentTimeMillis() + PATIENCE_MS;
      while (System.currentTimeMillis() < end)
        for (var record : consumer.poll(Duration.ofMillis(200))) if (record.value().equals(value)) return;
      throw new AssertionError("its record has not come");
    }
  }

  static void refused(String why, Map<String, Object> settings, Class<? extends Throwable> kind, String words) {
    check("java: " + why + ": " + kind.getSimpleName() + ", at once", () -> quickly(() -> thrown(kind, words, () -> write(settings, "open", "no"))));
  }

  static void thrown(Class<? extends Throwable> kind, String words, Body body) throws Exception {
    try {
      body.run();
    } catch (Throwable error) {
      Throwable cause = error instanceof ExecutionException ? error.getCause() : error;
      if (!kind.isInstance(cause)) throw new AssertionError("wanted " + kind.getSimpleName() + ", got " + cause, cause);
      if (!Pattern.compile(words).matcher(String.valueOf(cause.getMessage())).find()) throw new AssertionError("wanted " + words + ", got " + cause.getMessage());
      return;
    }
    throw new AssertionError("it was let in");
  }

  static void quickly(Body body) throws Exception {
    long began = System.nanoTime();
    body.run();
    long took = (System.nanoTime() - began) / 1_000_000;
    if (took > AT_ONCE_MS) throw new AssertionError("only after " + took + " ms");
  }

  // ---- Kafka's command line tools, as the administrator by a PKCS#12 truststore that keytool has made

  interface Main { void run(String[] arguments) throws Exception; }

  static class Ended extends RuntimeException {}
  static Integer code;

  static void end(int with) {
    if (code == null) code = with;
    throw new Ended();
  }

  static void tools() {
    Main configs = org.apache.kafka.tools.ConfigCommand::main, acls = org.apache.kafka.tools.AclCommand::main, topics = org.apache.kafka.tools.TopicCommand::main;
    tool("kafka-configs.sh", "--alter --add-config SCRAM-SHA-256=[iterations=8192,password=bobs],SCRAM-SHA-512=[password=bobs] --entity-type users --entity-name bob", configs, "Completed updating config for user bob");
    tool("kafka-configs.sh", "--describe --entity-type users --entity-name bob", configs, "SCRAM-SHA-256=iterations=8192", "SCRAM-SHA-512=iterations=4096");
    Map<String, Object> bob = with(sasl("SCRAM-SHA-512", "scram.ScramLoginModule required username=\"bob\" password=\"bobs\""));
    check("java: a user without a rule: TopicAuthorizationException", () -> thrown(TopicAuthorizationException.class, "open", () -> write(bob, "open", "no")));
    tool("kafka-acls.sh", "--add --allow-principal User:bob --producer --consumer --topic op --group java- --resource-pattern-type prefixed", acls, "Adding ACLs for resource");
    tool("kafka-acls.sh", "--list --principal User:bob", acls, "resourceType=TOPIC, name=op, patternType=PREFIXED", "principal=User:bob, host=\\*, operation=WRITE, permissionType=ALLOW");
    check("java: the same user once kafka-acls.sh has added rules: writes and reads", () -> writesAndReads(bob));
    tool("kafka-acls.sh", "--remove --force --allow-principal User:bob --producer --topic op --resource-pattern-type prefixed", acls);
    check("java: and once kafka-acls.sh has removed one: TopicAuthorizationException", () -> thrown(TopicAuthorizationException.class, "open", () -> write(with(bob, "enable.idempotence", "false"), "open", "no")));
    tool("kafka-configs.sh", "--alter --add-config producer_byte_rate=1000000,request_percentage=200 --entity-type users --entity-name bob --entity-type clients --entity-default", configs, "Completed updating config for user bob");
    tool("kafka-configs.sh", "--describe --entity-type users --entity-name bob --entity-type clients --entity-default", configs, "producer_byte_rate=1000000.0");
    tool("kafka-configs.sh", "--alter --delete-config SCRAM-SHA-256,SCRAM-SHA-512 --entity-type users --entity-name bob", configs, "Completed updating config for user bob");
    check("java: a user that kafka-configs.sh has deleted: SaslAuthenticationException", () -> thrown(SaslAuthenticationException.class, "", () -> write(bob, "open", "no")));
    tool("kafka-topics.sh", "--create --topic of-tools --partitions 2", topics, "^Created topic of-tools\\.");
    tool("kafka-topics.sh", "--list", topics, "^closed$", "^of-tools$", "^open$");
    tool("kafka-topics.sh", "--delete --topic of-tools", topics);
  }

  /** Runs a tool as its script would; it must end well, and its output must match each pattern. */
  static void tool(String script, String line, Main main, String... patterns) {
    check(script + " " + line, () -> {
      var out = new ByteArrayOutputStream();
      System.setOut(new PrintStream(out, true));
      code = null;
      try {
        main.run(("--bootstrap-server " + SSL + " --command-config " + FOLDER + "tools.properties " + line).split(" +"));
      } catch (Ended ended) {
        // judged below
      } finally {
        System.setOut(OUT);
      }
      if (code != null && code != 0) throw new AssertionError("ended with code " + code + ": " + out);
      for (String pattern : patterns) if (!Pattern.compile(pattern, Pattern.MULTILINE).matcher(out.toString()).find()) throw new AssertionError("its output lacks " + pattern + ": " + out);
    });
  }
}
