import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.*;
import java.io.*;
import java.net.*;
import java.nio.ByteBuffer;
import java.util.*;
import org.apache.kafka.common.protocol.*;
import org.apache.kafka.common.requests.RequestHeader;

/** Records api-versions.json and hostile.ndjson: what a running broker does with each request, in file order. */
final class Exchanges {
  private static final int RESPONSE_TIMEOUT_MS = 4000;
  /** How long to wait for a disconnect after every request has its response. */
  private static final int CLOSE_TIMEOUT_MS = 50;

  private record Outcome(boolean closes, List<byte[]> frames) {}

  static void record() throws Exception {
    try (Broker broker = Broker.start()) {
      ObjectNode previous = Fixtures.read("golden/api-versions.json");
      Fixtures.write("golden/api-versions.json", Fixtures.object("kafka", Fixtures.VERSION,
          "note", "ApiVersions responses of a newly formatted combined node, with unstable APIs disabled",
          "broker", apiVersions(broker.clientPort(), previous.get("broker")),
          "controller", apiVersions(broker.controllerPort(), previous.get("controller"))));
      List<ObjectNode> lines = new ArrayList<>();
      for (ObjectNode old : Fixtures.readLines("golden/hostile.ndjson"))
        lines.add(hostile(old.has("listener") ? broker.controllerPort() : broker.clientPort(), old));
      Fixtures.writeLines("golden/hostile.ndjson", lines);
    }
  }

  private static ObjectNode apiVersions(int port, JsonNode previous) throws Exception {
    ObjectNode json = Fixtures.object();
    for (short version : ApiKeys.API_VERSIONS.allVersions()) {
      if (version > ApiKeys.API_VERSIONS.latestVersion(false)) continue;
      Definition definition = Definition.ALL.get("ApiVersionsRequest");
      ObjectNode body = (ObjectNode) definition.toJson(definition.create(), version);
      body.put("clientSoftwareName", "golden").put("clientSoftwareVersion", "1.0");
      var header = new RequestHeader(ApiKeys.API_VERSIONS, version, "hostile", 7);
      byte[] request = Response.frame(Definition.encode(header.data(), header.headerVersion()),
          Definition.encode(definition.fromJson(body, version), version));
      Response response = new Response(request, send(port, request, false).frames().get(0));
      String key = "_v" + version + "_hex";
      response.keepVaryingValues(Fixtures.unhex(previous.path("response" + key)));
      json.put("request" + key, Fixtures.hex(request)).put("response" + key, Fixtures.hex(response.frame));
      if (version != ApiKeys.API_VERSIONS.latestVersion(false)) continue;
      for (JsonNode api : response.json.get("apiKeys"))
        ((ObjectNode) api).put("name", ApiKeys.forId(api.get("apiKey").asInt()).name);
      json.set("answer", response.json);
    }
    return json;
  }

  private static ObjectNode hostile(int port, ObjectNode old) throws Exception {
    byte[] bytes = Fixtures.unhex(old.get("hex"));
    Outcome outcome = send(port, bytes, old.path("thenHalfClose").asBoolean());
    ObjectNode kafka = Fixtures.object("closes", outcome.closes(), "answers", outcome.frames().size());
    List<byte[]> requests = frames(bytes);
    List<byte[]> previous = frames(Fixtures.unhex(old.path("kafka").path("response_hex")));
    for (int i = 0; i < outcome.frames().size(); i++) {
      Response response = new Response(requests.get(i), outcome.frames().get(i));
      if (response.keepVaryingValues(i < previous.size() ? previous.get(i) : new byte[0])) kafka.put("varies", true);
      kafka.put("response_hex", kafka.path("response_hex").asText() + Fixtures.hex(response.frame));
      kafka.withArrayProperty("response").add(
          Fixtures.object("correlationId", response.correlationId, "version", response.version, "json", response.json));
    }
    return Fixtures.inputs(old, "group", "name", "note", "listener", "thenHalfClose", "hex").set("kafka", kafka);
  }

  private static Outcome send(int port, byte[] bytes, boolean thenHalfClose) throws IOException {
    var received = new ByteArrayOutputStream();
    List<byte[]> requests = frames(bytes);
    boolean isComplete = !thenHalfClose && requests.stream().mapToInt(frame -> frame.length).sum() == bytes.length;
    boolean closes = true;
    try (Socket socket = new Socket("127.0.0.1", port)) {
      try {
        socket.getOutputStream().write(bytes);
        if (thenHalfClose) socket.shutdownOutput();
        byte[] chunk = new byte[65536];
        for (int count = 0; count >= 0; count = socket.getInputStream().read(chunk)) {
          received.write(chunk, 0, count);
          boolean isAnswered = isComplete && frames(received.toByteArray()).size() == requests.size();
          socket.setSoTimeout(isAnswered ? CLOSE_TIMEOUT_MS : RESPONSE_TIMEOUT_MS);
        }
      } catch (SocketTimeoutException e) {
        closes = false;
      } catch (SocketException reset) {
        // A broker that closes a connection with unread bytes resets it.
      }
    }
    return new Outcome(closes, frames(received.toByteArray()));
  }

  /** The complete frames at the start of the bytes, each with its length. */
  private static List<byte[]> frames(byte[] bytes) {
    List<byte[]> frames = new ArrayList<>();
    for (int at = 0; at + 4 <= bytes.length; ) {
      int length = ByteBuffer.wrap(bytes).getInt(at);
      if (length < 0 || length > bytes.length - at - 4) break;
      frames.add(Arrays.copyOfRange(bytes, at, at += 4 + length));
    }
    return frames;
  }
}
