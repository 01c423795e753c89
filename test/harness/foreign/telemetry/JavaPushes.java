// Subscribes with Kafka's tools and prints what they say; then produces and consumes until its input ends.

import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.common.utils.internals.Exit;
import org.apache.kafka.tools.ClientMetricsCommand;

public class JavaPushes {
  static String bootstrap;

  static void tool(String line) {
    ClientMetricsCommand.main(("--bootstrap-server " + bootstrap + " " + line).split(" "));
  }

  public static void main(String[] arguments) throws Exception {
    bootstrap = arguments[0];
    Exit.setExitProcedure((code, message) -> {});
    tool("--alter --name java --metrics * --interval 500 --match client_software_name=apache-kafka-java,client_id=shop-.*");
    tool("--alter --name c --metrics org.apache.kafka.producer. --interval 500 --match client_id=python-.*");
    tool("--alter --name gone --metrics a");
    tool("--delete --name gone");
    tool("--alter --name wrong --match client=x");
    tool("--describe --name c");
    tool("--list");
    System.out.println("subscribed");
    Map<String, Object> producing = Map.of("bootstrap.servers", bootstrap, "client.id", "shop-\"producer\"");
    Map<String, Object> consuming = Map.of("bootstrap.servers", bootstrap, "client.id", "shop-consumer", "group.id", "shop", "auto.offset.reset", "earliest");
    try (var producer = new KafkaProducer<>(producing, new StringSerializer(), new StringSerializer());
        var consumer = new KafkaConsumer<>(consuming, new StringDeserializer(), new StringDeserializer())) {
      for (int i = 0; i < 25; i++) producer.send(new ProducerRecord<>("orders", "record " + i)).get();
      consumer.subscribe(List.of("orders"));
      System.out.println("instance " + producer.clientInstanceId(Duration.ofSeconds(30)));
      while (System.in.available() == 0) consumer.poll(Duration.ofMillis(100));
    }
    System.out.println("closed");
  }
}
