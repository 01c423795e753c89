import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;

/**
 * Replays a topic from offset 0 with one default consumer, once per line of options on stdin. Each value must start
 * with its offset and partition. The consumer verifies the producer's checksums, which cover the rest.
 *
 * <p>Events: end.
 */
public final class Replay {
  public static void main(String[] args) throws Exception {
    BufferedReader commands = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = commands.readLine()) != null; ) {
      double cpuAtStart = Cpu.seconds();
      try (KafkaConsumer<byte[], byte[]> consumer = new KafkaConsumer<>(Settings.consumer(new Options(args)))) {
        long records = replay(consumer, new Options(line.split(" ")));
        Events.emit("end", "records", records, "cpuSeconds", Cpu.seconds() - cpuAtStart);
      }
    }
  }

  /** Reads --records, at most --rate per second. It starts again whenever all partitions have reached their --ends. */
  private static long replay(KafkaConsumer<byte[], byte[]> consumer, Options options) {
    long[] ends = Arrays.stream(options.text("ends").split(",")).mapToLong(Long::parseLong).toArray();
    long[] next = new long[ends.length];
    List<TopicPartition> all =
        IntStream.range(0, ends.length).mapToObj(i -> new TopicPartition(options.text("topic"), i)).toList();
    long wanted = options.number("records", 0);
    double intervalNanos = 1e9 / options.number("rate", Long.MAX_VALUE);
    long begin = System.nanoTime();
    long count = 0;
    consumer.assign(all);
    while (count < wanted) {
      if (count == 0 || Arrays.equals(next, ends)) {
        Arrays.fill(next, 0);
        all.forEach(partition -> consumer.seek(partition, 0));
        consumer.resume(all);
      }
      var records = consumer.poll(Duration.ofSeconds(30));
      if (records.isEmpty()) throw new IllegalStateException("no records for 30 s at " + Arrays.toString(next));
      for (TopicPartition partition : records.partitions()) {
        int i = partition.partition();
        for (ConsumerRecord<byte[], byte[]> record : records.records(partition)) {
          if (next[i] == ends[i]) break;
          ByteBuffer value = ByteBuffer.wrap(record.value());
          if (record.offset() != next[i] || value.getInt() != next[i] || value.getInt() != i)
            throw new IllegalStateException(partition + " has a wrong record at offset " + next[i]);
          next[i]++;
          count++;
        }
        if (next[i] == ends[i]) consumer.pause(List.of(partition));
      }
      LockSupport.parkNanos(begin + (long) (count * intervalNanos) - System.nanoTime());
    }
    return count;
  }
}
