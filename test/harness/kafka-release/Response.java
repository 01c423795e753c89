import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.*;
import java.nio.ByteBuffer;
import java.util.*;
import org.apache.kafka.common.protocol.*;
import org.apache.kafka.common.requests.ResponseHeader;

/** A response frame of the running broker, decoded by Kafka's classes. */
final class Response {
  private static final String TIME_RANGE = "\\[-?\\d+, ?-?\\d+]";

  final int correlationId;
  final short version;
  final JsonNode json;
  byte[] frame;
  private final byte[] request;
  private final byte[] header;
  private final Definition definition;

  Response(byte[] request, byte[] frame) throws Exception {
    this.request = request;
    this.frame = frame;
    ApiKeys api = ApiKeys.forId(ByteBuffer.wrap(request).getShort(4));
    short requested = ByteBuffer.wrap(request).getShort(6);
    boolean isFallback =
        api == ApiKeys.API_VERSIONS && ByteBuffer.wrap(frame).getShort(8) == Errors.UNSUPPORTED_VERSION.code();
    version = isFallback ? 0 : requested;
    ByteBuffer buffer = ByteBuffer.wrap(frame).position(4);
    correlationId = ResponseHeader.parse(buffer, api.responseHeaderVersion(version)).correlationId();
    header = Arrays.copyOfRange(frame, 4, buffer.position());
    definition = Definition.ALL.get(api.name + "Response");
    json = definition.read(buffer, version);
  }

  static byte[] frame(byte[] header, byte[] body) {
    int length = header.length + body.length;
    return ByteBuffer.allocate(4 + length).putInt(length).put(header).put(body).array();
  }

  /**
   * Replaces the values that differ between two runs of one Kafka version with those of the previous recording, so that
   * recording is repeatable. Returns whether the response has such values.
   */
  boolean keepVaryingValues(byte[] previousFrame) throws Exception {
    JsonNode previous =
        previousFrame.length == 0 ? MissingNode.getInstance() : new Response(request, previousFrame).json;
    if (!keep(json, previous)) return false;
    frame = frame(header, Definition.encode(definition.fromJson(json, version), version));
    return true;
  }

  private static boolean keep(JsonNode node, JsonNode previous) {
    boolean varies = false;
    if (node instanceof ArrayNode array)
      for (int i = 0; i < array.size(); i++) varies |= keep(array.get(i), previous.path(i));
    for (var field : node.properties()) {
      JsonNode old = previous.path(field.getKey());
      String text = field.getValue().asText();
      if (field.getKey().equals("finalizedFeaturesEpoch")) { // the current metadata offset
        field.setValue(old.isMissingNode() ? LongNode.valueOf(1) : old);
        varies = true;
      } else if (text.contains("The timestamp should be within")) { // contains the current time
        if (text.replaceAll(TIME_RANGE, "").equals(old.asText().replaceAll(TIME_RANGE, ""))) field.setValue(old);
        varies = true;
      } else {
        varies |= keep(field.getValue(), old);
      }
    }
    return varies;
  }
}
