import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.atomic.LongAdder;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;

/**
 * Reads a whole topic, with its partitions divided among the consumers. It reads another topic first to warm up.
 *
 * <p>Events: ready, start, end. After "ready" it waits for input, so that the runner can evict the page cache.
 */
public final class Consume {
  private final Options options;
  private final int consumers;
  private final LongAdder records = new LongAdder();
  private final LongAdder bytes = new LongAdder();
  private long startNanos;
  private double cpuAtStart;

  private Consume(Options options) {
    this.options = options;
    consumers = (int) options.number("consumers", 1);
  }

  public static void main(String[] args) throws Exception {
    new Consume(new Options(args)).run();
  }

  private void run() throws Exception {
    CyclicBarrier ready = new CyclicBarrier(consumers, this::onReady);
    CyclicBarrier end = new CyclicBarrier(consumers, this::onEnd);
    Thread[] threads = new Thread[consumers];
    for (int i = 0; i < consumers; i++) {
      int index = i;
      (threads[i] = new Thread(() -> load(index, ready, end))).start();
    }
    for (Thread thread : threads) thread.join();
  }

  private void load(int index, CyclicBarrier ready, CyclicBarrier end) {
    try (KafkaConsumer<byte[], byte[]> consumer = new KafkaConsumer<>(Settings.consumer(options))) {
      drain(consumer, seek(consumer, index, options.text("warm-topic")));
      Map<TopicPartition, Long> ends = seek(consumer, index, options.text("topic"));
      ready.await();
      drain(consumer, ends);
      end.await();
    } catch (Exception failure) {
      throw new IllegalStateException(failure);
    }
  }

  /** Assigns this consumer's partitions, seeks to their beginning, and returns their end offsets. */
  private Map<TopicPartition, Long> seek(KafkaConsumer<byte[], byte[]> consumer, int index, String topic) {
    List<TopicPartition> assigned = new ArrayList<>();
    consumer.partitionsFor(topic).forEach(info -> {
      if (info.partition() % consumers == index) assigned.add(new TopicPartition(topic, info.partition()));
    });
    consumer.assign(assigned);
    consumer.seekToBeginning(assigned);
    assigned.forEach(consumer::position);
    return consumer.endOffsets(assigned);
  }

  private void drain(KafkaConsumer<byte[], byte[]> consumer, Map<TopicPartition, Long> ends) {
    long expected = ends.values().stream().mapToLong(Long::longValue).sum();
    long idleSince = System.nanoTime();
    for (long seen = 0; seen < expected; ) {
      long size = 0;
      int count = 0;
      for (ConsumerRecord<byte[], byte[]> record : consumer.poll(Duration.ofMillis(500))) {
        size += record.value().length;
        count++;
      }
      seen += count;
      records.add(count);
      bytes.add(size);
      if (count > 0) idleSince = System.nanoTime();
      else if (System.nanoTime() - idleSince > 30_000_000_000L) throw new IllegalStateException("no records for 30 s");
    }
  }

  private void onReady() {
    Events.emit("ready");
    try {
      if (System.in.read() < 0) throw new IllegalStateException("the runner has exited");
    } catch (java.io.IOException gone) {
      throw new IllegalStateException(gone);
    }
    records.reset();
    bytes.reset();
    cpuAtStart = Cpu.seconds();
    Events.emit("start");
    startNanos = System.nanoTime();
  }

  private void onEnd() {
    double seconds = (System.nanoTime() - startNanos) / 1e9;
    Events.emit("end", "seconds", seconds, "records", records.sum(), "bytes", bytes.sum(),
        "cpuSeconds", Cpu.seconds() - cpuAtStart);
  }
}
