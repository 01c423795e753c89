import java.util.concurrent.BrokenBarrierException;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.atomic.LongAdder;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;

/**
 * Sends a fixed volume as fast as the cluster acknowledges it, after a warm-up of the same kind.
 *
 * <p>Time runs from the first measured send to the last acknowledgement. Events: start, end.
 */
public final class Produce {
  private final Options options;
  private final String topic;
  private final int producers;
  private final long recordsEach;
  private final long warmupNanos;
  private final long maxNanos;
  private final byte[][] ring;
  private final LongAdder acked = new LongAdder();
  private final LongAdder failed = new LongAdder();
  private final LongAdder sentBytes = new LongAdder();
  private volatile String firstError = "";
  private volatile long startNanos;
  private long ackedAtStart;
  private double cpuAtStart;

  private Produce(Options options) {
    this.options = options;
    int recordBytes = (int) options.number("record-bytes", 1024);
    topic = options.text("topic");
    producers = (int) options.number("producers", 1);
    recordsEach = options.number("bytes", 100_000_000) / recordBytes / producers;
    warmupNanos = options.number("warmup-ms", 3000) * 1_000_000;
    maxNanos = options.number("max-ms", 30_000) * 1_000_000;
    ring = Payload.ring(options);
  }

  public static void main(String[] args) throws Exception {
    new Produce(new Options(args)).run();
  }

  private void run() throws Exception {
    CyclicBarrier start = new CyclicBarrier(producers, this::onStart);
    CyclicBarrier end = new CyclicBarrier(producers, this::onEnd);
    Thread[] threads = new Thread[producers];
    for (int i = 0; i < producers; i++) (threads[i] = new Thread(() -> load(start, end))).start();
    for (Thread thread : threads) thread.join();
  }

  private void load(CyclicBarrier start, CyclicBarrier end) {
    try (KafkaProducer<byte[], byte[]> producer = new KafkaProducer<>(Settings.producer(options))) {
      send(producer, Long.MAX_VALUE, warmupNanos);
      start.await();
      send(producer, recordsEach, maxNanos);
      producer.metrics().forEach((name, metric) -> {
        if (name.group().equals("producer-metrics") && name.name().equals("outgoing-byte-total"))
          sentBytes.add(((Number) metric.metricValue()).longValue());
      });
      end.await();
    } catch (InterruptedException | BrokenBarrierException failure) {
      throw new IllegalStateException(failure);
    }
  }

  /** Sends up to {@code records} for at most {@code nanos}, then waits for every acknowledgement. */
  private void send(KafkaProducer<byte[], byte[]> producer, long records, long nanos) {
    long deadline = System.nanoTime() + nanos;
    for (long i = 0; i < records && System.nanoTime() < deadline; i++) {
      producer.send(new ProducerRecord<>(topic, ring[(int) (i & 1023)]), (metadata, error) -> {
        if (error == null) {
          acked.increment();
        } else {
          failed.increment();
          firstError = error.toString();
        }
      });
    }
    producer.flush();
  }

  private void onStart() {
    ackedAtStart = acked.sum();
    cpuAtStart = Cpu.seconds();
    Events.emit("start");
    startNanos = System.nanoTime();
  }

  private void onEnd() {
    double seconds = (System.nanoTime() - startNanos) / 1e9;
    long records = acked.sum() - ackedAtStart;
    Events.emit("end", "seconds", seconds, "records", records, "bytes", records * ring[0].length, "acked", acked.sum(),
        "failed", failed.sum(), "error", firstError, "cpuSeconds", Cpu.seconds() - cpuAtStart,
        "sentBytes", sentBytes.sum());
  }
}
