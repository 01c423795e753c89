import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;

/**
 * Measures end-to-end latency at a fixed rate. To avoid coordinated omission, latency counts from the time at which a
 * record was due, which is stored in the first 8 bytes of its value.
 *
 * <p>Events: start, end-to-end (percentiles in ms), end.
 */
public final class Latency {
  private final Options options;
  private final String topic;
  private final long intervalNanos;
  private final long warmupNanos;
  private final long expected;
  private final Histogram endToEnd = new Histogram(); // touched by the consumer thread only
  private final Histogram sendDelay = new Histogram(); // touched by the main thread only
  private volatile long measuredFrom = Long.MAX_VALUE;
  private volatile boolean subscribed;
  private volatile boolean sent;
  private volatile long failed;
  private volatile String error = "";

  private Latency(Options options) {
    this.options = options;
    topic = options.text("topic");
    intervalNanos = 1_000_000_000L / options.number("rate", 500);
    warmupNanos = options.number("warmup-ms", 10_000) * 1_000_000;
    expected = options.number("measure-ms", 30_000) * 1_000_000 / intervalNanos;
  }

  public static void main(String[] args) throws Exception {
    new Latency(new Options(args)).run();
  }

  private void run() throws Exception {
    Thread reader = new Thread(this::read);
    reader.start();
    while (!subscribed) Thread.sleep(10);
    List<KafkaProducer<byte[], byte[]>> producers =
        Stream.generate(this::connect).limit(options.number("producers", 1)).toList();
    send(producers);
    sent = true;
    reader.join();
    producers.forEach(KafkaProducer::close);
    Events.emit("end", "failed", failed, "error", error, "missing", expected - endToEnd.count(),
        "sendDelayMs", sendDelay.ms(0.5), "sendStallMs", sendDelay.ms(0.99));
  }

  /** Writes to every partition first: Kafka's followers can take a second to start fetching a new topic. */
  private KafkaProducer<byte[], byte[]> connect() {
    KafkaProducer<byte[], byte[]> producer = new KafkaProducer<>(Settings.producer(options));
    byte[] unmeasured = ByteBuffer.allocate(8).putLong(Long.MIN_VALUE).array();
    for (int i = 0; i < producer.partitionsFor(topic).size(); i++)
      producer.send(new ProducerRecord<>(topic, i, null, unmeasured), (metadata, failure) -> onAck(failure));
    producer.flush();
    return producer;
  }

  private void send(List<KafkaProducer<byte[], byte[]>> producers) {
    byte[][] ring = Payload.ring(options);
    long unmeasured = warmupNanos / intervalNanos;
    long begin = System.nanoTime();
    measuredFrom = begin + unmeasured * intervalNanos;
    for (long due = begin, i = 0; i < unmeasured + expected; due += intervalNanos, i++) {
      if (i == unmeasured) Events.emit("start");
      for (long now; (now = System.nanoTime()) < due; ) LockSupport.parkNanos(due - now);
      byte[] value = ring[(int) (i & 1023)].clone();
      ByteBuffer.wrap(value).putLong(due);
      producers.get((int) (i % producers.size()))
          .send(new ProducerRecord<>(topic, value), (metadata, failure) -> onAck(failure));
      if (i >= unmeasured) sendDelay.record(System.nanoTime() - due);
    }
    producers.forEach(KafkaProducer::flush);
  }

  private synchronized void onAck(Exception failure) {
    if (failure != null) {
      failed++;
      error = failure.toString();
    }
  }

  private void read() {
    try (KafkaConsumer<byte[], byte[]> consumer = new KafkaConsumer<>(Settings.consumer(options))) {
      List<TopicPartition> all =
          consumer.partitionsFor(topic).stream().map(p -> new TopicPartition(topic, p.partition())).toList();
      consumer.assign(all);
      consumer.seekToEnd(all);
      all.forEach(consumer::position);
      subscribed = true;
      long deadline = Long.MAX_VALUE;
      while (endToEnd.count() < expected && System.nanoTime() < deadline) {
        for (ConsumerRecord<byte[], byte[]> record : consumer.poll(Duration.ofMillis(100))) {
          long intended = ByteBuffer.wrap(record.value()).getLong();
          if (intended >= measuredFrom) endToEnd.record(System.nanoTime() - intended);
        }
        if (sent && deadline == Long.MAX_VALUE) deadline = System.nanoTime() + 15_000_000_000L;
      }
      Events.emit("end-to-end", endToEnd.fields()); // The time that closing takes must not dilute the nodes' CPU.
    }
  }
}
