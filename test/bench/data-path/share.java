// The consumers of share.mjs, with Apache Kafka's Java client. For each line "BOOTSTRAP TOPIC PARTITIONS RECORDS CONSUMERS MODE POLL_RECORDS SECONDS" on its input, a new
// share group reads the topic from its beginning and accepts everything. It prints "start", then "end RECORDS" when the time is over or the records run out, and "closed REPEATED".

import java.io.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

class ShareBench {
  public static void main(String[] arguments) throws Exception {
    var input = new BufferedReader(new InputStreamReader(System.in));
    try {
      for (String line; (line = input.readLine()) != null; ) measure(line.split(" "));
    } catch (Throwable error) {
      error.printStackTrace();
      System.exit(1);
    }
    System.exit(0);
  }

  static void measure(String[] words) throws Exception {
    String bootstrap = words[0], topic = words[1], group = "bench-" + UUID.randomUUID();
    long records = Long.parseLong(words[3]);
    int consumers = Integer.parseInt(words[4]);
    prepare(bootstrap, group, topic, Integer.parseInt(words[2]));
    var settings = Map.<String, Object>of("bootstrap.servers", bootstrap, "group.id", group, "share.acquire.mode", words[5], "max.poll.records", words[6]);
    var delivered = new AtomicLong();
    var repeated = new AtomicLong();
    var isOver = new AtomicBoolean();
    var working = new CountDownLatch(consumers);
    var threads = Executors.newFixedThreadPool(consumers);
    var members = new ArrayList<Future<?>>();
    for (int i = 0; i < consumers; i++) members.add(threads.submit(() -> {
      try (var member = new KafkaShareConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
        member.subscribe(List.of(topic));
        for (boolean isFirst = true; !isOver.get(); ) {
          var got = member.poll(Duration.ofMillis(50));
          for (var record : got) if (record.deliveryCount().orElseThrow() > 1) repeated.incrementAndGet();
          delivered.addAndGet(got.count());
          if (isFirst && !got.isEmpty()) working.countDown();
          isFirst &= got.isEmpty();
        }
      }
    }));
    if (!working.await(30, TimeUnit.SECONDS)) throw new IllegalStateException(working.getCount() + " consumers have got no record; are there too few?");
    long before = delivered.get(), end = System.nanoTime() + (long) (Double.parseDouble(words[7]) * 1e9);
    System.out.println("start");
    while (System.nanoTime() < end && delivered.get() < records * 0.95) Thread.sleep(10);
    System.out.println("end " + (delivered.get() - before));
    isOver.set(true);
    long again = repeated.get(); // before closing members release what they have fetched ahead
    for (var member : members) member.get();
    threads.shutdown();
    System.out.println("closed " + again);
  }

  /** With its offsets set and no pause between assignments, a group gives a member its partitions in the first heartbeat, not five seconds later. */
  static void prepare(String bootstrap, String group, String topic, int partitions) throws Exception {
    try (var admin = Admin.create(Map.<String, Object>of("bootstrap.servers", bootstrap))) {
      var prompt = new AlterConfigOp(new ConfigEntry("share.assignment.interval.ms", "0"), AlterConfigOp.OpType.SET);
      admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, group), List.of(prompt))).all().get();
      var offsets = new HashMap<TopicPartition, Long>();
      for (int i = 0; i < partitions; i++) offsets.put(new TopicPartition(topic, i), 0L);
      for (int attempt = 1; ; attempt++) {
        try {
          admin.alterShareGroupOffsets(group, offsets).all().get();
          return;
        } catch (ExecutionException error) {
          if (attempt == 5) throw error; // the first time, internal topics are being created
        }
      }
    }
  }
}
