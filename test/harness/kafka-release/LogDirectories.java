import com.fasterxml.jackson.databind.node.*;
import java.io.File;
import java.nio.file.*;
import java.util.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.metadata.properties.*;
import org.apache.kafka.raft.FileQuorumStateStore;
import org.apache.kafka.server.common.KRaftVersion;
import org.apache.kafka.server.util.KafkaScheduler;
import org.apache.kafka.storage.internals.checkpoint.*;
import org.apache.kafka.storage.internals.log.*;
import org.apache.kafka.storage.log.metrics.BrokerTopicStats;

/**
 * Records golden/disk. The batches of each partition are appended to a new log, as a follower would, so Kafka writes
 * the segments, indexes, producer snapshots and leader epochs again. The original timestamps and IDs remain.
 */
final class LogDirectories {
  /** The index of txn-0 is dense, so that its small segments have entries. */
  private static final Map<String, String> DENSE_INDEX = Map.of("index.interval.bytes", "120");

  static void record() throws Exception {
    directory("golden/disk");
  }

  private static void directory(String directory) throws Exception {
    for (String name : Fixtures.list(Fixtures.in(directory))) {
      String path = directory + "/" + name;
      if (Files.exists(Fixtures.in(path + "/partition.metadata"))) partition(path);
      else if (Files.isDirectory(Fixtures.in(path))) directory(path);
      else if (!name.endsWith(".expected.json")) file(Fixtures.in(path), Fixtures.out(path));
    }
  }

  private static void partition(String directory) throws Exception {
    Path in = Fixtures.in(directory);
    Path out = Files.createDirectories(Fixtures.out(directory));
    boolean isStandalone = directory.endsWith("/txn-0");
    var failures = new LogDirFailureChannel(1);
    Uuid topicId = new PartitionMetadataFile(in.resolve("partition.metadata").toFile(), failures).read().topicId();
    var scheduler = new KafkaScheduler(1);
    scheduler.startup();
    var config = new LogConfig(isStandalone ? DENSE_INDEX : Map.of());
    UnifiedLog log = UnifiedLog.create(out.toFile(), config, 0, 0, scheduler, new BrokerTopicStats(), Time.SYSTEM,
        Integer.MAX_VALUE, new ProducerStateManagerConfig(Integer.MAX_VALUE, false), Integer.MAX_VALUE, failures, true,
        Optional.of(topicId));
    for (String name : Fixtures.list(in)) {
      if (name.endsWith(".log")) {
        if (log.logEndOffset() > 0) log.roll();
        for (var batch : Batches.read(Files.readAllBytes(in.resolve(name))))
          log.appendAsFollower(Batches.rebuild(batch), batch.partitionLeaderEpoch());
      } else if (name.endsWith(".checkpoint") || name.equals("quorum-state")) file(in.resolve(name), out.resolve(name));
    }
    if (log.logEndOffset() == 0) log.assignEpochStartOffset(0, 0);
    log.updateHighWatermark(log.logEndOffset());
    ObjectNode summary = Fixtures.object("topic", log.topicPartition().topic(),
        "partition", log.topicPartition().partition(), "topicId", topicId.toString(),
        "logStartOffset", log.logStartOffset(), "logEndOffset", log.logEndOffset(),
        "highWatermark", log.highWatermark(), "lastStableOffset", log.lastStableOffset(),
        "abortedTransactionsFromZero", LogFiles.aborted(log.collectAbortedTransactions(0, log.logEndOffset())));
    log.activeSegment().onBecomeInactiveSegment(); // trims the indexes, which close() no longer does in Kafka 4.4
    log.flush(true);
    log.close();
    scheduler.shutdown();
    ObjectNode files = LogFiles.describe(out);
    Fixtures.write(directory + ".expected.json", isStandalone ? summary.set("files", files) : files);
  }

  private static void file(Path in, Path out) throws Exception {
    String name = in.getFileName().toString();
    if (name.endsWith(".checkpoint")) {
      Files.write(out, Batches.rebuildAll(Files.readAllBytes(in)));
    } else if (name.endsWith("-offset-checkpoint")) {
      offsets(in, out.toFile());
    } else if (name.startsWith("quorum-state")) {
      var version = KRaftVersion.fromFeatureLevel(Fixtures.JSON.readTree(in.toFile()).get("data_version").shortValue());
      var state = new FileQuorumStateStore(in.toFile()).readElectionState().orElseThrow();
      new FileQuorumStateStore(out.toFile()).writeElectionState(state, version);
    } else if (name.equals(CleanShutdownFileHandler.CLEAN_SHUTDOWN_FILE_NAME)) {
      long brokerEpoch = new CleanShutdownFileHandler(in.getParent().toString()).read().orElseThrow();
      new CleanShutdownFileHandler(out.getParent().toString()).write(brokerEpoch);
    } else if (name.equals("meta.properties")) {
      metaProperties(in, out);
    } else {
      throw new IllegalArgumentException("unknown kind of file " + in + ": add it to LogDirectories.java");
    }
  }

  private static void offsets(Path in, File out) throws Exception {
    Map<TopicPartition, Long> read = new OffsetCheckpointFile(in.toFile(), null).read();
    Map<TopicPartition, Long> ordered = new LinkedHashMap<>();
    Files.readAllLines(in).stream().skip(2).map(line -> line.split(" "))
        .map(words -> new TopicPartition(words[0], Integer.parseInt(words[1])))
        .forEach(partition -> ordered.put(partition, read.get(partition)));
    new OffsetCheckpointFile(out, null).write(ordered);
  }

  /** Java writes the current date into the file, so the old file is kept if Kafka would write the same properties. */
  private static void metaProperties(Path in, Path out) throws Exception {
    Properties old = PropertiesUtils.readPropertiesFile(in.toString());
    Properties fresh = new MetaProperties.Builder(old).build().toProperties();
    if (fresh.equals(old)) Files.copy(in, out);
    else Files.write(out, fresh.entrySet().stream().map(Object::toString).sorted().toList());
  }
}
