import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Properties;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;

/**
 * Sends a small record every millisecond, and tracks the longest gap between acknowledgements.
 *
 * <p>Commands: {@code mark} resets the gap; {@code watch} reports it once a record sent after the command is
 * acknowledged. Events: started, marked, recovered.
 */
public final class Acks {
  private final KafkaProducer<byte[], byte[]> producer;
  private final String topic;
  private long sent; // guarded by this, as are the following fields
  private long watched = Long.MAX_VALUE;
  private long lastAckNanos = System.nanoTime();
  private long maxGapNanos;
  private long acked;
  private long failed;
  private String error = "";

  private Acks(Options options) {
    Properties settings = Settings.shortBackoffs(Settings.producer(options));
    settings.put("linger.ms", "0");
    settings.put("delivery.timeout.ms", "60000");
    settings.put("request.timeout.ms", options.text("request-timeout-ms", "30000"));
    producer = new KafkaProducer<>(settings);
    topic = options.text("topic");
  }

  public static void main(String[] args) throws Exception {
    Acks acks = new Acks(new Options(args));
    Thread sender = new Thread(acks::send);
    sender.setDaemon(true);
    sender.start();
    BufferedReader commands = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = commands.readLine()) != null; ) acks.onCommand(line);
    System.exit(0);
  }

  private void send() {
    byte[] value = new byte[64];
    for (long due = System.nanoTime(); ; due += 1_000_000) {
      for (long now; (now = System.nanoTime()) < due; ) java.util.concurrent.locks.LockSupport.parkNanos(due - now);
      due = Math.max(due, System.nanoTime() - 10_000_000); // after a stall, do not catch up
      long number = next();
      producer.send(new ProducerRecord<>(topic, value), (metadata, failure) -> onAck(number, failure));
    }
  }

  private synchronized long next() {
    return sent++;
  }

  private synchronized void onAck(long number, Exception failure) {
    if (failure != null) {
      failed++;
      error = failure.toString();
      return;
    }
    long now = System.nanoTime();
    maxGapNanos = Math.max(maxGapNanos, now - lastAckNanos);
    lastAckNanos = now;
    if (acked++ == 0) Events.emit("started");
    if (number >= watched) {
      watched = Long.MAX_VALUE;
      report("recovered");
    }
  }

  private synchronized void onCommand(String line) {
    switch (line) {
      case "mark" -> {
        maxGapNanos = 0;
        failed = 0;
        Events.emit("marked");
      }
      case "watch" -> watched = sent;
      default -> throw new IllegalArgumentException(line);
    }
  }

  private void report(String event) {
    long open = System.nanoTime() - lastAckNanos;
    Events.emit(event, "maxGapMs", Math.max(maxGapNanos, open) / 1e6, "acked", acked, "failed", failed, "error", error);
  }
}
