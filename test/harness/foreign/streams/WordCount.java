// Kafka Streams' word count, exactly once. Each update of a count is written, so the counts of a word have to come out as 1, 2, 3 and so on.
// Arguments are further settings, as name=value.

import java.util.*;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.*;

public class WordCount {
  public static void main(String[] arguments) throws InterruptedException {
    var settings = new Properties();
    settings.put("application.id", "words");
    settings.put("bootstrap.servers", System.getenv("STREAMS_BOOTSTRAP"));
    settings.put("state.dir", System.getenv("STREAMS_STATE"));
    settings.put("processing.guarantee", "exactly_once_v2");
    settings.put("statestore.cache.max.bytes", 0);
    settings.put("replication.factor", 3);
    settings.put("default.key.serde", Serdes.String().getClass());
    settings.put("default.value.serde", Serdes.String().getClass());
    settings.put("topic.segment.ms", 1_000); // only closed segments of the changelog are compacted
    settings.put("topic.min.cleanable.dirty.ratio", "0.01");
    for (var argument : arguments) settings.put(argument.split("=")[0], argument.split("=")[1]);
    if (!"streams".equals(settings.get("group.protocol"))) settings.put("consumer.session.timeout.ms", 6_000);
    var builder = new StreamsBuilder();
    builder.<String, String>stream("lines")
      .flatMapValues(line -> List.of(line.split(" ")))
      .groupBy((key, word) -> word)
      .count(Materialized.as("counts"))
      .mapValues(String::valueOf)
      .toStream()
      .to("counted");
    var streams = new KafkaStreams(builder.build(), settings);
    streams.setUncaughtExceptionHandler(error -> {
      error.printStackTrace();
      return StreamThreadExceptionResponse.REPLACE_THREAD;
    });
    streams.setGlobalStateRestoreListener(new org.apache.kafka.streams.processor.StateRestoreListener() {
      public void onRestoreStart(org.apache.kafka.common.TopicPartition at, String store, long from, long to) {}
      public void onBatchRestored(org.apache.kafka.common.TopicPartition at, String store, long end, long count) {}
      public void onRestoreEnd(org.apache.kafka.common.TopicPartition at, String store, long count) { System.out.println("restored " + count); }
    });
    var onClose = settings.containsKey("group.instance.id") ? CloseOptions.GroupMembershipOperation.REMAIN_IN_GROUP : CloseOptions.GroupMembershipOperation.LEAVE_GROUP;
    Runtime.getRuntime().addShutdownHook(new Thread(() -> streams.close(CloseOptions.groupMembershipOperation(onClose))));
    streams.start();
    while (settings.containsKey("application.server")) { // where an interactive query would find each partition of the store
      Thread.sleep(500);
      if (streams.state() != KafkaStreams.State.RUNNING) continue;
      var hosts = new TreeSet<String>();
      for (var one : streams.streamsMetadataForStore("counts")) hosts.add(one.port() + ":" + one.topicPartitions().size() + "+" + one.standbyTopicPartitions().size());
      System.out.println("endpoints " + String.join(" ", hosts));
    }
  }
}
