// Reading from a follower in the consumer's own rack (KIP-392), by Apache Kafka's Java client.

import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.*;

public class ZoneChecks extends JavaClients {
  static void start() {
    ShareChecks.beside("client.rack: records come from the follower in that rack, and from the leader for an unknown rack", () -> {
      var partition = new TopicPartition(NAME + "-zone", 0);
      make(partition.topic(), 1);
      var values = numbers(0, 20).stream().map(value -> value + " ".repeat(10_000)).toList();
      send(partition.topic(), values, 0, Map.of());
      var placed = get(admin.describeTopics(List.of(partition.topic())).allTopicNames()).get(partition.topic()).partitions().get(0);
      var follower = placed.replicas().stream().filter(one -> one.id() != placed.leader().id()).findFirst().orElseThrow();
      for (var entry : Map.of(follower.rack(), follower.id(), "nowhere", placed.leader().id()).entrySet()) {
        try (var reader = consumer("zone", Map.of("client.rack", entry.getKey(), "enable.auto.commit", false))) {
          reader.assign(List.of(partition));
          equal(values(take(reader, 20)), values);
          equal(senders(reader), List.of("node-" + entry.getValue()));
        }
      }
    });
  }

  /** The brokers from which more has come than metadata. */
  static List<String> senders(KafkaConsumer<?, ?> reader) {
    return reader.metrics().values().stream()
      .filter(one -> one.metricName().group().equals("consumer-node-metrics") && one.metricName().name().equals("incoming-byte-total") && (double) one.metricValue() > 100_000)
      .map(one -> one.metricName().tags().get("node-id")).toList();
  }
}
