import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.ByteArrayInputStream;
import java.util.*;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.config.*;
import org.apache.kafka.common.config.types.Password;
import org.apache.kafka.storage.internals.log.LogConfig;
import scala.jdk.javaapi.CollectionConverters;

/** Records settings.ndjson: whether Kafka accepts unusual values of each setting, and how it parses them. */
final class Settings {
  private static final String FILE = "golden/settings.ndjson";
  private static final Map<String, String> NODE = Map.of("node.id", "1", "process.roles", "broker,controller",
      "controller.quorum.voters", "1@127.0.0.1:9093", "controller.listener.names", "CONTROLLER",
      "listeners", "PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093", "log.dirs", "data");
  /** Settings of TLS, SASL and tiered storage, and those that are only valid together with others. */
  private static final String EXCLUDED = "(ssl|sasl|remote|log\\.remote)\\..*|broker\\.id|log\\.dir|"
      + "controller\\.(listener\\.names|quorum\\.bootstrap\\.servers)";

  static void record() throws Exception {
    List<ObjectNode> inputs = Fixtures.readLines(FILE);
    Map<String, Map<String, ConfigDef.ConfigKey>> keys =
        Map.of("node", KafkaConfig.configDef().configKeys(), "topic", LogConfig.configKeys());
    for (String scope : List.of("node", "topic")) addNewSettings(inputs, scope, keys.get(scope));
    List<ObjectNode> lines = new ArrayList<>();
    for (ObjectNode old : inputs) {
      var known = keys.get(old.get("scope").asText());
      if (known == null || known.containsKey(old.get("name").asText())) lines.add(evaluate(old));
    }
    Fixtures.writeLines(FILE, lines);
  }

  private static void addNewSettings(List<ObjectNode> inputs, String scope, Map<String, ConfigDef.ConfigKey> keys) {
    Set<String> names = new TreeSet<>(keys.keySet());
    for (ObjectNode line : inputs)
      if (line.get("scope").asText().equals(scope)) names.remove(line.get("name").asText());
    for (String name : names) {
      if (name.matches(EXCLUDED) || keys.get(name).internalConfig) continue;
      List<String> texts = switch (keys.get(name).type) {
        case SHORT, INT, LONG, DOUBLE -> List.of("0", "-1", "1", " 7 ", "1000\r", "7d", "1e3", "2147483648", "");
        case BOOLEAN -> List.of("true", " FALSE ", "1", "");
        default -> List.of("");
      };
      for (String text : texts) inputs.add(Fixtures.object("scope", scope, "name", name, "set", Map.of(name, text)));
    }
  }

  private static ObjectNode evaluate(ObjectNode old) throws Exception {
    ObjectNode line = Fixtures.inputs(old, "scope", "name", "set", "hex");
    String name = old.get("name").asText();
    Map<String, String> set = new HashMap<>();
    old.path("set").properties().forEach(entry -> set.put(entry.getKey(), entry.getValue().asText()));
    try {
      ObjectNode result = switch (old.get("scope").asText()) {
        case "node" -> node(name, set);
        case "topic" -> topic(name, set);
        default -> file(old.get("hex"));
      };
      return line.put("ok", true).setAll(result);
    } catch (RuntimeException e) {
      return line.put("ok", false);
    }
  }

  private static ObjectNode node(String name, Map<String, String> set) {
    Properties properties = new Properties();
    properties.putAll(NODE);
    properties.putAll(set);
    KafkaConfig config = KafkaConfig.fromProps(properties, false);
    ObjectNode result = value(config, name);
    if (name.endsWith("listeners") || name.equals("controller.quorum.voters")) {
      var addresses = result.putArray("clientsAreTold");
      for (var endpoint : CollectionConverters.asJava(config.effectiveAdvertisedBrokerListeners()))
        addresses.add(endpoint.listener() + "://" + endpoint.host() + ":" + endpoint.port());
    }
    return result;
  }

  private static ObjectNode topic(String name, Map<String, String> set) {
    LogConfig.validate(set);
    return value(new LogConfig(set), name);
  }

  private static ObjectNode file(JsonNode hex) throws Exception {
    Properties properties = new Properties();
    properties.load(new ByteArrayInputStream(Fixtures.unhex(hex)));
    return Fixtures.object("value", new TreeMap<>(properties));
  }

  private static ObjectNode value(AbstractConfig config, String name) {
    Object value = config.values().get(name);
    if (value instanceof Long) value = value.toString();
    if (value instanceof Class<?> type) value = type.getName();
    if (value instanceof Password password) value = password.value();
    return Fixtures.object("value", value);
  }
}
