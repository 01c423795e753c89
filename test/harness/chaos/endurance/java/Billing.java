import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.Producer;

/** Turns each order into exactly one invoice with the same ID, in transactions that include the consumed offsets. */
class Billing {
  static final int ABORT_EVERY = 10;

  final int instance;
  int generation = 0;
  long transactions = 0;

  Billing(int instance) {
    this.instance = instance;
  }

  /**
   * Uses a new transactional ID every minute, so that coordinators have IDs to expire. After an error the same ID is
   * used again, which completes its pending transaction.
   */
  void generation() throws Exception {
    var producer = Writers.open("app", "transactional.id", "app-billing-" + instance + "-" + generation);
    try (var consumer = Readers.open("group.id", "app-billing")) {
      producer.initTransactions();
      consumer.subscribe(List.of("orders"));
      for (var life = Workload.Lifetime.seconds(60); life.remains(); Thread.sleep(250)) {
        var orders = consumer.poll(Duration.ofMillis(250));
        if (!orders.isEmpty()) bill(producer, consumer, orders);
      }
    } finally {
      producer.close(Duration.ZERO);
    }
    generation++;
    Workload.say("created", "transactions");
  }

  void bill(Producer<String, byte[]> producer, Consumer<String, byte[]> consumer, ConsumerRecords<String, byte[]> orders) {
    producer.beginTransaction();
    for (var order : orders) producer.send(Records.of("invoices", Records.verified(order), order.partition(), null));
    producer.sendOffsetsToTransaction(orders.nextOffsets(), consumer.groupMetadata());
    if (++transactions % ABORT_EVERY != 0) {
      producer.commitTransaction();
      Workload.say("transaction", "committed");
      return;
    }
    producer.flush();
    producer.abortTransaction();
    Workload.say("transaction", "aborted");
    for (var partition : orders.partitions()) consumer.seek(partition, orders.records(partition).get(0).offset());
  }
}
