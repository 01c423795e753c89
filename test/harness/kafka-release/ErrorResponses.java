import com.fasterxml.jackson.databind.node.ObjectNode;
import java.nio.ByteBuffer;
import java.util.*;
import org.apache.kafka.common.errors.IllegalSaslStateException;
import org.apache.kafka.common.message.ApiMessageType.ListenerType;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.requests.*;

/** Records the response to each request that arrives in place of a SASL token, as SaslServerAuthenticator builds it. */
final class ErrorResponses {
  private static final String FILE = "login-interrupted.ndjson";
  private static final int CORRELATION_ID = 7;

  /** A new version gets a request with a value in every field. */
  static void record() throws Exception {
    List<ObjectNode> previous = Fixtures.readLines(FILE);
    List<ObjectNode> lines = new ArrayList<>();
    for (ApiKeys api : ApiKeys.apisForListener(ListenerType.BROKER))
      for (short version = api.oldestVersion(); version <= api.latestVersion(false); version++) {
        List<String> bodies = new ArrayList<>();
        for (ObjectNode line : previous)
          if (line.get("api").asInt() == api.id && line.get("version").asInt() == version)
            bodies.add(line.get("ask").asText());
        if (bodies.isEmpty() && api != ApiKeys.SASL_AUTHENTICATE) bodies.add(fullRequest(api, version));
        for (String body : bodies) {
          String response = respond(api, version, body);
          lines.add(Fixtures.object("api", api.id, "version", version, "ask", body, "answer", response));
        }
      }
    Fixtures.writeLines(FILE, lines);
  }

  private static String fullRequest(ApiKeys api, short version) throws Exception {
    Definition definition = Definition.ALL.get(api.name + "Request");
    var input = new Inputs(definition, version, "full").complete(null);
    return definition.record(Fixtures.object(), input, version, "").get("hex").asText();
  }

  /** Returns null if Kafka fails, which closes the connection without a response. */
  private static String respond(ApiKeys api, short version, String body) {
    try {
      var bytes = new ByteBufferAccessor(ByteBuffer.wrap(HexFormat.of().parseHex(body)));
      AbstractResponse response = AbstractRequest.parseRequest(api, version, bytes).request.getErrorResponse(
          new IllegalSaslStateException("Unexpected Kafka request of type " + api + " during SASL authentication."));
      var header = new ResponseHeader(CORRELATION_ID, api.responseHeaderVersion(version));
      byte[] frame =
          Fixtures.bytes(RequestUtils.serialize(header.data(), header.headerVersion(), response.data(), version));
      return HexFormat.of().toHexDigits(frame.length) + Fixtures.hex(frame);
    } catch (RuntimeException e) {
      return null;
    }
  }
}
