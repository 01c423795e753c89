import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.*;
import java.util.*;

/** Records messages.json and internal-records.json: Kafka's message definitions without their descriptions. */
final class Declarations {
  private static final Set<String> EMBEDDED =
      Set.of("ConsumerProtocolAssignment", "ConsumerProtocolSubscription", "DefaultPrincipalData");

  static void record() throws Exception {
    ObjectNode source = Fixtures.object(
        "project", "Apache Kafka", "version", Fixtures.VERSION, "commit", Fixtures.build("commitId").substring(0, 10));
    ObjectNode messages = Fixtures.object("source", source);
    ObjectNode internal = Fixtures.object("source", source);
    for (Definition definition : Definition.ALL.values()) {
      ObjectNode spec = definition.spec().deepCopy();
      removeDescriptions(spec);
      if (!spec.has("fields")) spec.putArray("fields");
      boolean isClients = definition.module().equals("clients");
      if (isClients) messages.withArrayProperty("messages").add(spec);
      if (!isClients || spec.get("type").asText().equals("data"))
        internal.withObjectProperty("groups").withArrayProperty(group(definition)).add(spec);
    }
    Fixtures.write("messages.json", messages);
    Fixtures.write("internal-records.json", internal);
  }

  private static String group(Definition definition) {
    return switch (definition.module()) {
      case "clients" -> EMBEDDED.contains(definition.name()) ? "client-embedded-data" : "control-records";
      case "raft" -> "raft-local-state";
      default -> definition.module();
    };
  }

  private static void removeDescriptions(JsonNode node) {
    if (node instanceof ObjectNode object) object.remove(List.of("about", "zeroCopy"));
    node.forEach(Declarations::removeDescriptions);
  }
}
