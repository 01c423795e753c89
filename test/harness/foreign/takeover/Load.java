// An idempotent producer, a transactional one and groups, which run from before Kafka's stop until after the takeover. They log in as a user,
// and catch nothing: an error that an application would have to handle fails the row.

import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.*;
import java.util.stream.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;

class Load extends Clients {
  static final List<TopicPartition> PLAIN = partitions("load-plain", 3);
  static final List<TopicPartition> TRANSACTIONS = partitions("load-transactions", 2);
  static final Queue<Exception> faults = new ConcurrentLinkedQueue<>();
  /** By value: the partition and offset at which a record was acknowledged. */
  static final Map<String, RecordMetadata> acknowledged = new ConcurrentHashMap<>();
  static final Queue<String> committed = new ConcurrentLinkedQueue<>();
  static final Map<String, Queue<String>> consumed = new ConcurrentHashMap<>();
  static final AtomicInteger sent = new AtomicInteger();
  static final List<Thread> producers = new ArrayList<>();
  static final List<Thread> consumers = new ArrayList<>();
  static volatile boolean isProducing = true;
  static volatile boolean isConsuming = true;

  interface Job {
    void run() throws Exception;
  }

  static List<TopicPartition> partitions(String topic, int count) {
    return IntStream.range(0, count).mapToObj(index -> new TopicPartition(topic, index)).toList();
  }

  static Thread thread(Job job) {
    var thread = new Thread(() -> {
      try {
        job.run();
      } catch (Exception error) {
        error.printStackTrace();
        faults.add(error);
      }
    });
    thread.start();
    return thread;
  }

  static void start() throws Exception {
    producers.add(thread(Load::produce));
    producers.add(thread(() -> transact(alice(), "load-transactions", 10)));
    // Some of these end a transaction just as Kafka's shutdown leaves the partitions without a leader.
    for (int i = 0; has("many-transactions") && i < 30; i++) {
      var id = "load-" + i;
      producers.add(thread(() -> transact(Map.of("linger.ms", 0, "retry.backoff.ms", 5), id, 0)));
    }
    for (String protocol : has("consumer-protocol") ? List.of("classic", "consumer") : List.of("classic")) {
      consumed.put(protocol, new ConcurrentLinkedQueue<>());
      consumers.add(thread(() -> consume(protocol)));
    }
    awaitProgress();
  }

  static void produce() throws Exception {
    try (var producer = producer(alice(), Map.of("linger.ms", 0))) {
      for (; isProducing; Thread.sleep(5)) {
        if (sent.get() - acknowledged.size() >= 300) continue;
        int number = sent.getAndIncrement();
        producer.send(new ProducerRecord<>("load-plain", number % 3, null, "p" + number), (place, error) -> {
          if (error == null) acknowledged.put("p" + number, place);
          else faults.add(error);
        });
      }
    }
  }

  /** Every fourth is aborted. */
  static void transact(Map<String, Object> settings, String id, int pauseMs) throws Exception {
    try (var producer = producer(settings, Map.of("transactional.id", id))) {
      producer.initTransactions();
      for (int number = 0; isProducing; number++) {
        producer.beginTransaction();
        var values = List.of(id + "/" + number + "a", id + "/" + number + "b");
        for (int i = 0; i < 2; i++) producer.send(new ProducerRecord<>("load-transactions", i, null, values.get(i))).get();
        Thread.sleep(pauseMs);
        if (number % 4 == 3) producer.abortTransaction();
        else {
          producer.commitTransaction();
          committed.addAll(values);
        }
      }
    }
  }

  static void consume(String protocol) {
    var settings = Map.<String, Object>of("group.id", "load-" + protocol, "group.protocol", protocol, "isolation.level", "read_committed",
      "default.api.timeout.ms", PATIENCE_MS, "max.poll.interval.ms", PATIENCE_MS, "auto.offset.reset", "earliest");
    try (var consumer = consumer(alice(), settings)) {
      consumer.subscribe(List.of("load-plain", "load-transactions"));
      while (isConsuming) {
        var records = consumer.poll(Duration.ofMillis(100));
        if (records.isEmpty()) continue;
        consumer.commitSync();
        records.forEach(record -> consumed.get(protocol).add(record.value()));
      }
    }
  }

  static void requireNoFault() {
    if (!faults.isEmpty()) throw new IllegalStateException("a running client has failed", faults.peek());
  }

  /** Each of the clients does more than what was under way. */
  static void awaitProgress() throws Exception {
    int plain = sent.get() + 100;
    int transactional = committed.size() + 12;
    until("the running clients go on", () -> !faults.isEmpty()
      || acknowledged.size() > plain && committed.size() > transactional && consumed.values().stream().allMatch(values -> values.size() > plain + transactional));
    requireNoFault();
  }

  /** The last acknowledged record of each partition, named as Reading names it. */
  static String acknowledgedEnds() {
    var last = acknowledged.values().stream().collect(Collectors.toMap(RecordMetadata::partition, RecordMetadata::offset, Math::max));
    return last.entrySet().stream().map(entry -> "load-plain-" + entry.getKey() + "@" + entry.getValue()).collect(Collectors.joining(" "));
  }

  static void requireSame(String what, Collection<String> wanted, Collection<String> got) {
    var counts = new TreeMap<String, Integer>();
    for (String value : wanted) counts.merge(value, -1, Integer::sum);
    for (String value : got) counts.merge(value, 1, Integer::sum);
    counts.values().removeIf(count -> count == 0);
    require(counts.isEmpty(), what + " has " + counts.size() + " too many (1) or too few (-1): " + counts.entrySet().stream().limit(10).toList());
  }

  static String stopAndVerify() throws Exception {
    isProducing = false;
    until("the producers end", () -> producers.stream().noneMatch(Thread::isAlive));
    var all = Stream.concat(IntStream.range(0, sent.get()).mapToObj(number -> "p" + number), committed.stream()).toList();
    until("the groups read all", () -> !faults.isEmpty() || consumed.values().stream().allMatch(values -> values.size() >= all.size()));
    isConsuming = false;
    until("the consumers end", () -> consumers.stream().noneMatch(Thread::isAlive));
    requireNoFault();
    consumed.forEach((protocol, values) -> requireSame("the group of the protocol " + protocol, all, values));
    var stored = Reading.records(Stream.concat(PLAIN.stream(), TRANSACTIONS.stream()).toList(), "read_committed");
    requireSame("the log", all, stored.stream().map(ConsumerRecord::value).toList());
    for (var record : stored) {
      if (!record.topic().equals("load-plain")) continue;
      require(record.value().equals("p" + (record.offset() * 3 + record.partition())), "out of order: " + record);
      // The answer to a repeated batch may lack its offset.
      var place = acknowledged.get(record.value());
      require(!place.hasOffset() || place.offset() == record.offset(), "acknowledged as " + place + ": " + record);
    }
    return sent.get() + " records and " + committed.size() / 2 + " transactions";
  }
}
