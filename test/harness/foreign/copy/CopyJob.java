// The copy job by Apache Kafka's Java client: any version from 2.5 on, so it uses nothing that came later.

import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.errors.*;
import org.apache.kafka.common.serialization.*;

public class CopyJob {
  public static void main(String[] arguments) {
    String bootstrap = System.getenv("COPY_BOOTSTRAP");
    Map<String, Object> writes = new HashMap<>();
    writes.put("bootstrap.servers", bootstrap);
    writes.put("transactional.id", System.getenv("COPY_ID"));
    writes.put("transaction.timeout.ms", 20_000);
    Map<String, Object> reads = new HashMap<>();
    reads.put("bootstrap.servers", bootstrap);
    reads.put("group.id", System.getenv("COPY_GROUP"));
    reads.put("auto.offset.reset", "earliest");
    reads.put("enable.auto.commit", false);
    reads.put("isolation.level", "read_committed");
    reads.put("max.poll.records", 40);
    if (System.getenv("COPY_PROTOCOL") == null) reads.put("session.timeout.ms", 6_000);
    else reads.put("group.protocol", System.getenv("COPY_PROTOCOL"));
    try (KafkaProducer<String, String> producer = new KafkaProducer<>(writes, new StringSerializer(), new StringSerializer());
         KafkaConsumer<String, String> consumer = new KafkaConsumer<>(reads, new StringDeserializer(), new StringDeserializer())) {
      producer.initTransactions();
      consumer.subscribe(Collections.singletonList(System.getenv("COPY_FROM")));
      while (true) copy(consumer, producer);
    }
  }

  static void copy(KafkaConsumer<String, String> consumer, KafkaProducer<String, String> producer) {
    ConsumerRecords<String, String> records = consumer.poll(Duration.ofMillis(200));
    if (records.isEmpty()) return;
    try {
      producer.beginTransaction();
      Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
      for (ConsumerRecord<String, String> one : records) {
        producer.send(new ProducerRecord<>(System.getenv("COPY_TO"), one.partition(), one.key(), "copy of " + one.value()));
        offsets.put(new TopicPartition(one.topic(), one.partition()), new OffsetAndMetadata(one.offset() + 1));
      }
      producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
      producer.commitTransaction();
      System.out.println("copied " + records.count());
    } catch (ProducerFencedException | OutOfOrderSequenceException | AuthorizationException error) {
      throw error; // of no more use, as its documentation says
    } catch (KafkaException error) {
      System.err.println("aborts: " + error);
      producer.abortTransaction();
      Map<TopicPartition, OffsetAndMetadata> committed = consumer.committed(consumer.assignment());
      for (TopicPartition at : consumer.assignment()) {
        if (committed.get(at) == null) consumer.seekToBeginning(Collections.singleton(at));
        else consumer.seek(at, committed.get(at).offset());
      }
    }
  }
}
