import com.fasterxml.jackson.databind.node.*;
import java.util.*;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.protocol.*;
import org.apache.kafka.coordinator.group.GroupConfig;
import org.apache.kafka.storage.internals.log.LogConfig;

/** Entry point of diff.mjs. Writes Kafka's stable APIs, errors and public settings to catalog.json. */
public final class Catalog {
  public static void main(String[] args) throws Exception {
    ObjectNode catalog = Fixtures.object();
    for (ApiKeys api : ApiKeys.values()) {
      if (!api.hasValidVersion() || api.latestVersion(false) < api.oldestVersion()) continue;
      var listeners = api.messageType.listeners().stream().map(one -> one.name().toLowerCase(Locale.ROOT)).sorted();
      catalog.withArrayProperty("apis").add(Fixtures.object("key", api.id, "name", api.name,
          "min", api.oldestVersion(), "max", api.latestVersion(false), "listeners", listeners.toList()));
    }
    for (Errors error : Errors.values())
      catalog.withArrayProperty("errors").add(Fixtures.object("code", error.code(), "name", error.name()));
    ArrayNode settings = catalog.putArray("settings");
    add(settings, "broker", KafkaConfig.configDef().configKeys());
    add(settings, "topic", LogConfig.configKeys());
    add(settings, "group", GroupConfig.CONFIG_DEF.configKeys());
    Fixtures.write("catalog.json", catalog);
  }

  private static void add(ArrayNode settings, String scope, Map<String, ConfigDef.ConfigKey> keys) {
    for (ConfigDef.ConfigKey key : new TreeMap<>(keys).values()) {
      if (key.internalConfig) continue;
      String fallback = key.hasDefault() ? ConfigDef.convertToString(key.defaultValue, key.type) : null;
      settings.add(Fixtures.object(
          "scope", scope, "name", key.name, "type", key.type.name().toLowerCase(Locale.ROOT), "default", fallback));
    }
  }
}
