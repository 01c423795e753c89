import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;

/**
 * The ordinary clients of the neighbours benchmark, with default settings: a producer at a fixed rate, a consumer in a
 * group, and new producers that each send one record. Latency counts from the time at which an operation was due.
 *
 * <p>Each line of input has the options of one measurement, and is answered by the event "measured".
 */
public final class Neighbour {
  /** Default clients retry for two minutes. An operation that takes longer than this counts as failed. */
  private static final long TIMEOUT_MS = 10_000;
  private static final long NEW_PRODUCER_INTERVAL_NANOS = 500_000_000;
  private static final int RECORD_BYTES = 1_000;

  private final Options options;
  private final Map<String, KafkaProducer<byte[], byte[]>> producerByCodec = new HashMap<>();
  private volatile Operations records = new Operations(0, 1);

  /** Operations that are due at a fixed interval. */
  private static final class Operations {
    final long beginNanos = System.nanoTime();
    final int count;
    private final long intervalNanos;
    private final boolean[] isOver;
    private final Histogram latency = new Histogram();
    private int open;
    private long failures;
    private String error = "";

    Operations(long durationMs, long intervalNanos) {
      this.intervalNanos = intervalNanos;
      open = count = (int) (durationMs * 1_000_000 / intervalNanos);
      isOver = new boolean[count];
    }

    long dueNanos(int index) {
      return beginNanos + index * intervalNanos;
    }

    long deadlineNanos() {
      return dueNanos(count) + TIMEOUT_MS * 1_000_000;
    }

    void awaitDue(int index) {
      for (long now; (now = System.nanoTime()) < dueNanos(index); ) LockSupport.parkNanos(dueNanos(index) - now);
    }

    /** A failed operation counts with the timeout, so that a quick error does not improve the percentiles. */
    synchronized void end(int index, Object failure) {
      if (isOver[index]) return;
      isOver[index] = true;
      long nanos = System.nanoTime() - dueNanos(index);
      if (failure == null && nanos > TIMEOUT_MS * 1_000_000) failure = "timed out";
      if (failure != null && failures++ == 0) error = failure.toString();
      latency.record(failure == null ? nanos : TIMEOUT_MS * 1_000_000);
      if (--open == 0) notifyAll();
    }

    synchronized void finish() throws InterruptedException {
      for (long left; open > 0 && (left = deadlineNanos() - System.nanoTime()) > 0; )
        TimeUnit.NANOSECONDS.timedWait(this, left);
      for (int i = 0; i < count; i++) end(i, "timed out");
    }
  }

  /** Connects the long-lived producers now, so that no measurement includes their start. */
  private Neighbour(Options options) throws Exception {
    this.options = options;
    for (String codec : List.of("none", "gzip")) {
      KafkaProducer<byte[], byte[]> producer = producer("compression.type", codec);
      producer.send(new ProducerRecord<>(options.text("topic"), new byte[RECORD_BYTES])).get();
      producerByCodec.put(codec, producer);
    }
  }

  public static void main(String[] args) throws Exception {
    Neighbour neighbour = new Neighbour(new Options(args));
    new Thread(neighbour::consume).start();
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) neighbour.measure(new Options(line.split(" ")));
    Runtime.getRuntime().halt(0);
  }

  private void measure(Options window) throws Exception {
    String topic = options.text("topic");
    KafkaProducer<byte[], byte[]> producer = producerByCodec.get(window.text("compression", "none"));
    AtomicLong retries = new AtomicLong(-retriesOf(producer));
    long durationMs = window.number("ms", 0);
    Operations sent = records = new Operations(durationMs, 1_000_000_000L / window.number("rate", 200));
    Operations starts = new Operations(durationMs, NEW_PRODUCER_INTERVAL_NANOS);
    for (int i = 0; i < starts.count; i++) {
      int index = i;
      new Thread(() -> startProducer(window, starts, index, retries)).start();
    }
    for (int i = 0; i < sent.count && System.nanoTime() < sent.deadlineNanos(); i++) {
      int index = i;
      sent.awaitDue(i);
      byte[] value = ByteBuffer.allocate(RECORD_BYTES).putLong(sent.beginNanos).putInt(i).array();
      byte[] key = ByteBuffer.allocate(4).putInt(i).array();
      producer.send(new ProducerRecord<>(topic, key, value), (metadata, failure) -> {
        if (failure != null) sent.end(index, failure);
      });
    }
    sent.finish();
    starts.finish();
    String error =
        sent.failures > 0 ? "a record: " + sent.error : starts.failures > 0 ? "a new producer: " + starts.error : "";
    Events.emit("measured", "operations", sent.count + starts.count, "failures", sent.failures + starts.failures,
        "retries", retries.addAndGet(retriesOf(producer)), "p50", sent.latency.ms(0.5), "p99", sent.latency.ms(0.99),
        "startP50", starts.latency.ms(0.5), "startMax", starts.latency.maxMs(), "error", error);
  }

  private void startProducer(Options window, Operations starts, int index, AtomicLong retries) {
    starts.awaitDue(index);
    boolean isTransactional = window.text("transactional", "false").equals("true");
    KafkaProducer<byte[], byte[]> producer =
        isTransactional ? producer("transactional.id", "payments-" + UUID.randomUUID()) : producer();
    Exception failure = null;
    try {
      if (isTransactional) {
        producer.initTransactions();
        producer.beginTransaction();
      }
      byte[] value = new byte[(int) window.number("first-bytes", RECORD_BYTES)];
      producer.send(new ProducerRecord<>(window.text("first-topic"), value)).get(TIMEOUT_MS, TimeUnit.MILLISECONDS);
      if (isTransactional) producer.commitTransaction();
    } catch (Exception thrown) {
      failure = thrown;
    }
    retries.addAndGet(retriesOf(producer));
    starts.end(index, failure);
    producer.close(Duration.ZERO);
  }

  /** @param settings alternating names and values */
  private KafkaProducer<byte[], byte[]> producer(String... settings) {
    Properties p = Settings.producer(options);
    p.remove("batch.size");
    p.put("max.block.ms", Long.toString(TIMEOUT_MS));
    for (int i = 0; i < settings.length; i += 2) p.put(settings[i], settings[i + 1]);
    return new KafkaProducer<>(p);
  }

  private static long retriesOf(KafkaProducer<byte[], byte[]> producer) {
    return producer.metrics().values().stream()
        .filter(m -> m.metricName().name().equals("record-retry-total"))
        .filter(m -> m.metricName().group().equals("producer-metrics"))
        .mapToLong(m -> ((Number) m.metricValue()).longValue())
        .sum();
  }

  private void consume() {
    Properties p = Settings.consumer(options);
    p.put("group.id", "neighbour");
    p.remove("enable.auto.commit");
    KafkaConsumer<byte[], byte[]> consumer = new KafkaConsumer<>(p);
    consumer.subscribe(List.of(options.text("topic")));
    while (true) {
      for (ConsumerRecord<byte[], byte[]> record : consumer.poll(Duration.ofSeconds(1))) {
        ByteBuffer value = ByteBuffer.wrap(record.value());
        Operations current = records;
        if (value.getLong() == current.beginNanos) current.end(value.getInt(), null);
      }
    }
  }
}
