import java.util.*;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.*;

/** Creates short-lived topics and groups, and counts the state that brokers are expected to expire. */
class Churn {
  static int cycles = 0;

  static void cycle() throws Exception {
    var life = Workload.Lifetime.seconds(15);
    String name = "app-temporary-" + ++cycles;
    try (Admin admin = Admin.create(Workload.settings("admin"))) {
      var orders = new TopicPartition("orders", 0);
      admin.alterConsumerGroupOffsets(name, Map.of(orders, new OffsetAndMetadata(0))).all().get();
      Workload.say("created", "groups");
      Workload.say("census", "groups", admin.listGroups().all().get().size());
      Workload.say("census", "transactions", admin.listTransactions().all().get().size());
      var producers = admin.describeProducers(List.of(orders)).partitionResult(orders).get().activeProducers();
      Workload.say("census", "producers", producers.size());

      var old = admin.listTopics().names().get().stream().filter(topic -> topic.startsWith("app-temporary-")).toList();
      try {
        admin.deleteTopics(old).all().get();
        admin.createTopics(List.of(new NewTopic(name, 3, (short) 3))).all().get();
      } catch (ExecutionException error) {
        // The client repeats a request whose response was lost.
        var cause = error.getCause();
        if (cause instanceof TopicExistsException || cause instanceof UnknownTopicOrPartitionException) return;
        throw error;
      }
      try (var producer = Writers.open("app")) {
        for (int i = 0; i < 3; i++) producer.send(new ProducerRecord<>(name, i, "key", new byte[100])).get();
      }
    }
    Workload.say("cycled");
    life.await();
  }
}
