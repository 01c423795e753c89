import org.testcontainers.utility.DockerImageName;

/** Starts the image with each Kafka container of Testcontainers for Java, prints its address, and goes on at a line of input. */
public class Start {
  public static void main(String[] words) throws Exception {
    var image = DockerImageName.parse("kontiki:latest");
    var confluent = image.asCompatibleSubstituteFor("confluentinc/cp-kafka");
    try (var kafka = new org.testcontainers.kafka.KafkaContainer(image.asCompatibleSubstituteFor("apache/kafka"))) {
      kafka.start();
      show(kafka.getBootstrapServers());
    }
    try (var kafka = new org.testcontainers.kafka.ConfluentKafkaContainer(confluent)) {
      kafka.start();
      show(kafka.getBootstrapServers());
    }
    try (var kafka = new org.testcontainers.containers.KafkaContainer(confluent)) {
      kafka.start();
      show(kafka.getBootstrapServers());
    }
  }

  static void show(String servers) throws Exception {
    System.out.println("bootstrap " + servers.replace("PLAINTEXT://", ""));
    System.in.read();
  }
}
