import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.*;
import java.util.*;
import org.apache.kafka.common.protocol.ApiKeys;

/** Records the bodies, frames and headers of every request and response version. */
final class Messages {
  private static final List<String> TYPES = List.of("request", "response");

  static void record() throws Exception {
    List<ObjectNode> previousFrames = Fixtures.readLines("golden/frames.ndjson");
    List<ObjectNode> frames = new ArrayList<>();
    for (ApiKeys api : ApiKeys.values()) {
      if (!api.hasValidVersion()) continue;
      for (String type : TYPES) {
        bodies(api, type);
        frames.addAll(frames(api, type, previousFrames));
      }
    }
    Fixtures.writeLines("golden/frames.ndjson", frames);
    headers();
    headerVersions();
  }

  private static Definition definition(String prefix, String type, String suffix) {
    return Definition.ALL.get(prefix + (type.equals("request") ? "Request" : "Response") + suffix);
  }

  private static void bodies(ApiKeys api, String type) throws Exception {
    String name = api.name.replaceAll("(?<=[a-z])(?=[A-Z])", "-").toLowerCase(Locale.ROOT);
    String file = "golden/%ss/%02d-%s.ndjson".formatted(type, api.id, name);
    List<ObjectNode> previous = Fixtures.readLines(file);
    List<ObjectNode> lines = new ArrayList<>();
    Definition definition = definition(api.name, type, "");
    for (int version : definition.versions()) {
      ObjectNode head = Fixtures.object("api", api.id, "type", type);
      if (version > api.latestVersion(false)) head.put("unstable", true);
      lines.addAll(Vectors.record(definition, version, previous, head, ""));
    }
    Fixtures.writeLines(file, lines);
  }

  /** Adds a frame of the newest stable version. Older frames remain, because Kontiki may not support that version. */
  private static List<ObjectNode> frames(ApiKeys api, String type, List<ObjectNode> previous) throws Exception {
    Definition definition = definition(api.name, type, "");
    List<ObjectNode> frames = new ArrayList<>();
    for (int version : definition.versions()) {
      JsonNode old = previous.stream()
          .filter(line -> line.get("api").asInt() == api.id && line.get("version").asInt() == version)
          .filter(line -> line.get("type").asText().equals(type))
          .findFirst()
          .orElse(null);
      if (old == null && version != api.latestVersion(false)) continue;
      int headerVersion = type.equals("request")
          ? api.requestHeaderVersion((short) version)
          : api.responseHeaderVersion((short) version);
      JsonNode headerInput = old != null ? old.get("header") : Fixtures.object(
          "requestApiKey", api.id, "requestApiVersion", version, "correlationId", 1000 + api.id, "clientId", "client");
      ObjectNode header = definition("", type, "Header").record(Fixtures.object(), headerInput, headerVersion, "");
      ObjectNode frame = Fixtures.object("api", api.id, "name", definition.name(), "type", type, "version", version,
          "headerVersion", headerVersion, "header", header.get("json"));
      JsonNode input = new Inputs(definition, version, "nulls").complete(old == null ? null : old.get("json"));
      String hex = definition.record(frame, input, version, header.get("hex").asText()).get("hex").asText();
      frames.add(frame.put("hex", HexFormat.of().toHexDigits(hex.length() / 2) + hex));
    }
    return frames;
  }

  private static void headers() throws Exception {
    List<ObjectNode> lines = new ArrayList<>();
    for (ObjectNode old : Fixtures.readLines("golden/headers.ndjson")) {
      ObjectNode line = Fixtures.inputs(old, "type", "headerVersion", "case", "unknownTags");
      Definition header = definition("", old.get("type").asText(), "Header");
      lines.add(header.record(line, old.get("json"), old.get("headerVersion").asInt(), ""));
    }
    Fixtures.writeLines("golden/headers.ndjson", lines);
  }

  private static void headerVersions() throws Exception {
    ObjectNode file = Fixtures.inputs(Fixtures.read("golden/headers.json"), "note").put("kafka", Fixtures.VERSION);
    ArrayNode apis = file.putArray("apis");
    for (ApiKeys api : ApiKeys.values()) {
      ObjectNode row = apis.addObject().put("api", api.id).put("name", api.name);
      ArrayNode versions = row.putArray("versions");
      if (!api.hasValidVersion()) {
        row.put("removed", true);
        continue;
      }
      var listeners = api.messageType.listeners().stream().map(one -> one.name().toLowerCase(Locale.ROOT)).sorted();
      row.setAll(Fixtures.object("listeners", listeners.toList(), "min", api.oldestVersion(),
          "max", api.latestVersion(false), "clusterAction", api.clusterAction, "forwardable", api.forwardable));
      if (api.latestVersion(true) > api.latestVersion(false)) row.put("unstableMax", api.latestVersion(true));
      for (short version = api.oldestVersion(); version <= api.latestVersion(true); version++)
        versions.add(Fixtures.object("version", version,
            "request", api.requestHeaderVersion(version), "response", api.responseHeaderVersion(version)));
    }
    Fixtures.write("golden/headers.json", file);
  }
}
