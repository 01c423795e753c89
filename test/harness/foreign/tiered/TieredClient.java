import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

/** TieredClient BROKERS TOPIC ACTION [COUNT]. Prints "offset key" for each record that it commits or reads. */
public class TieredClient {
  public static void main(String[] args) throws Exception {
    var config = new HashMap<String, Object>(Map.of("bootstrap.servers", args[0]));
    var partition = new TopicPartition(args[1], 0);
    switch (args[2]) {
      case "transact" -> transact(config, partition);
      case "share" -> share(config, args[1], Integer.parseInt(args[3]));
      default -> replay(config, partition, args[2]);
    }
  }

  /** Two producers overlap, so every segment boundary is inside a transaction that one of them aborts. */
  static void transact(Map<String, Object> config, TopicPartition partition) throws Exception {
    try (var brief = producer(config, "brief"); var spanning = producer(config, "spanning")) {
      spanning.beginTransaction();
      for (int round = 0; round < 30; round++) {
        brief.beginTransaction();
        boolean commits = round % 3 != 1;
        for (int i = 0; i < 3; i++) {
          String key = round + "-" + i;
          long offset = brief.send(new ProducerRecord<>(partition.topic(), key, "x".repeat(50_000))).get().offset();
          if (commits) System.out.println(offset + " " + key);
          spanning.send(new ProducerRecord<>(partition.topic(), "aborted", "x")).get();
        }
        if (commits) brief.commitTransaction();
        else brief.abortTransaction();
      }
      spanning.abortTransaction();
    }
  }

  static Producer<String, String> producer(Map<String, Object> config, String id) {
    config.put("transactional.id", id);
    var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
    producer.initTransactions();
    return producer;
  }

  /** OFFSET_OUT_OF_RANGE and corrupt batches are fatal. */
  static void replay(Map<String, Object> config, TopicPartition partition, String isolation) {
    config.putAll(Map.of("isolation.level", isolation, "auto.offset.reset", "none"));
    try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
      consumer.assign(List.of(partition));
      consumer.seek(partition, 0);
      long end = consumer.endOffsets(List.of(partition)).get(partition);
      while (consumer.position(partition) < end) print(consumer.poll(Duration.ofMillis(200)));
    }
  }

  static void share(Map<String, Object> config, String topic, int count) {
    config.put("group.id", topic);
    try (var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(topic));
      while (count > 0) count -= print(consumer.poll(Duration.ofMillis(200)));
    }
  }

  static int print(ConsumerRecords<String, String> records) {
    for (var record : records) System.out.println(record.offset() + " " + record.key());
    return records.count();
  }
}
