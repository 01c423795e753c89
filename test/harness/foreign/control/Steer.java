import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.Map;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** Steers a test cluster by java.net.http, which offers an upgrade to HTTP/2 with each request, under Kafka's producer. */
public class Steer {
  static final HttpClient HTTP = HttpClient.newHttpClient();

  static JsonNode control(String method, String path, String json) throws Exception {
    var request = HttpRequest.newBuilder(URI.create(System.getenv("CONTROL_URL") + path)).method(method, HttpRequest.BodyPublishers.ofString(json));
    var response = HTTP.send(request.build(), HttpResponse.BodyHandlers.ofString());
    if (response.statusCode() != 200) throw new AssertionError(response.body());
    return new ObjectMapper().readTree(response.body());
  }

  public static void main(String[] arguments) throws Exception {
    var servers = control("POST", "/start", "{\"topics\": {\"orders\": {}}}").get("bootstrapServers").asText();
    var fault = control("POST", "/faults", "{\"api\": \"Produce\", \"close\": true, \"handled\": true, \"times\": 1}");
    try (var producer = new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", servers), new StringSerializer(), new StringSerializer())) {
      producer.send(new ProducerRecord<>("orders", "once")).get();
    }
    var struck = control("POST", "/faults/" + fault.get("id") + "/wait", "").get("struck");
    var before = control("GET", "/topics/orders/records", "");
    control("POST", "/advance", "{\"duration\": \"8d\"}");
    System.out.println(struck + " " + before.size() + " " + control("GET", "/topics/orders/records", "").size());
  }
}
