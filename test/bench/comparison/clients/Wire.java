import java.io.EOFException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.atomic.LongAdder;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.TopicPartitionInfo;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.message.ProduceRequestData;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.SimpleRecord;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.ProduceRequest;
import org.apache.kafka.common.requests.ProduceResponse;
import org.apache.kafka.common.requests.RequestHeader;

/**
 * Produces with minimal client CPU: each connection repeats one prebuilt request, with two in flight. The request has a
 * batch for every partition that the broker leads.
 *
 * <p>Events: start, end.
 */
public final class Wire {
  private static final short VERSION = 9;
  private final Options options;
  private final long warmupNanos;
  private final long nanos;
  private final LongAdder records = new LongAdder();
  private volatile long begunNanos;
  private double cpuAtStart;
  private long recordsAtStart;

  private Wire(Options options) {
    this.options = options;
    warmupNanos = options.number("warmup-ms", 3000) * 1_000_000;
    nanos = options.number("ms", 8000) * 1_000_000;
  }

  public static void main(String[] args) throws Exception {
    new Wire(new Options(args)).run();
  }

  private void run() throws Exception {
    Map<Node, List<Integer>> led = new HashMap<>();
    try (Admin admin = Admin.create(Map.of("bootstrap.servers", options.text("bootstrap")))) {
      String topic = options.text("topic");
      for (TopicPartitionInfo one : admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic).partitions())
        led.computeIfAbsent(one.leader(), node -> new ArrayList<>()).add(one.partition());
    }
    int each = (int) options.number("connections", 2); // to each leader
    CyclicBarrier start = new CyclicBarrier(led.size() * each, this::onStart);
    CyclicBarrier end = new CyclicBarrier(led.size() * each, this::onEnd);
    List<Thread> threads = new ArrayList<>();
    led.forEach((node, partitions) -> {
      for (int i = 0; i < each; i++) threads.add(new Thread(() -> load(node, partitions, start, end)));
    });
    for (Thread thread : threads) thread.start();
    for (Thread thread : threads) thread.join();
  }

  private void load(Node node, List<Integer> partitions, CyclicBarrier start, CyclicBarrier end) {
    try (SocketChannel socket = SocketChannel.open(new InetSocketAddress(node.host(), node.port()))) {
      socket.setOption(StandardSocketOptions.TCP_NODELAY, true);
      int recordBytes = (int) options.number("record-bytes", 1024);
      int inBatch = Math.max(1, (int) options.number("batch-bytes", 65536) / recordBytes);
      ByteBuffer request = request(partitions, recordBytes, inBatch);
      long inRequest = (long) inBatch * partitions.size();
      stream(socket, request, inRequest, System.nanoTime() + warmupNanos);
      start.await();
      stream(socket, request, inRequest, begunNanos + nanos);
      end.await();
    } catch (Exception failure) {
      Events.emit("error", "message", failure.toString());
      System.exit(1);
    }
  }

  private void stream(SocketChannel socket, ByteBuffer request, long inRequest, long deadline) throws IOException {
    ByteBuffer answer = ByteBuffer.allocate(64 * 1024);
    int inFlight = 0;
    while (true) {
      while (inFlight < 2 && System.nanoTime() < deadline) {
        request.rewind();
        while (request.hasRemaining()) socket.write(request);
        inFlight++;
      }
      if (inFlight == 0) return;
      check(read(socket, answer));
      inFlight--;
      records.add(inRequest);
    }
  }

  private static ByteBuffer read(SocketChannel socket, ByteBuffer into) throws IOException {
    into.clear().limit(4);
    while (into.hasRemaining())
        if (socket.read(into) < 0) throw new EOFException("the broker has closed the connection");
    into.clear().limit(into.getInt(0));
    while (into.hasRemaining())
        if (socket.read(into) < 0) throw new EOFException("the broker has closed the connection");
    return into.flip();
  }

  private void check(ByteBuffer answer) {
    ProduceResponse response = (ProduceResponse) AbstractResponse.parseResponse(answer, header());
    response.errorCounts().forEach((error, count) -> {
      if (error != Errors.NONE) throw new IllegalStateException("produce failed: " + error);
    });
  }

  private static RequestHeader header() {
    return new RequestHeader(ApiKeys.PRODUCE, VERSION, "wire", 1);
  }

  private ByteBuffer request(List<Integer> partitions, int recordBytes, int inBatch) {
    byte[][] ring = Payload.ring(recordBytes);
    SimpleRecord[] batch = new SimpleRecord[inBatch];
    long now = System.currentTimeMillis();
    for (int i = 0; i < inBatch; i++) batch[i] = new SimpleRecord(now, ring[i & 1023]);
    ProduceRequestData.TopicProduceData topic =
        new ProduceRequestData.TopicProduceData().setName(options.text("topic"));
    for (int partition : partitions)
      topic.partitionData().add(new ProduceRequestData.PartitionProduceData().setIndex(partition)
          .setRecords(MemoryRecords.withRecords(Compression.NONE, batch)));
    ProduceRequestData.TopicProduceDataCollection topics =
        new ProduceRequestData.TopicProduceDataCollection(List.of(topic).iterator());
    ProduceRequestData data = new ProduceRequestData().setAcks((short) -1).setTimeoutMs(30_000).setTopicData(topics);
    ByteBuffer body = ProduceRequest.builder(data).build(VERSION).serializeWithHeader(header());
    ByteBuffer whole = ByteBuffer.allocateDirect(4 + body.remaining());
    return whole.putInt(body.remaining()).put(body).flip();
  }

  private void onStart() {
    recordsAtStart = records.sum();
    cpuAtStart = Cpu.seconds();
    Events.emit("start");
    begunNanos = System.nanoTime();
  }

  private void onEnd() {
    double seconds = (System.nanoTime() - begunNanos) / 1e9;
    long count = records.sum() - recordsAtStart;
    Events.emit("end", "seconds", seconds, "records", count, "bytes", count * options.number("record-bytes", 1024),
        "acked", records.sum(), "failed", 0, "error", "", "cpuSeconds", Cpu.seconds() - cpuAtStart,
        "sentBytes", records.sum() * options.number("record-bytes", 1024));
  }
}
