import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.hadoop.hbase.HBaseConfiguration;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.ConnectionFactory;
import org.apache.hadoop.hbase.client.Put;
import org.apache.hadoop.hbase.util.Bytes;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.errors.RebalanceInProgressException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/** A member of the group that moves lines into HBase. A record that is read twice has the same row key. */
class LogsToHBase {
  public static void main(String[] arguments) throws Exception {
    var settings = Map.<String, Object>of(
        "bootstrap.servers", System.getenv("BOOTSTRAP"),
        "group.id", "hbase",
        "auto.offset.reset", "earliest",
        "enable.auto.commit", false);
    var bytes = new ByteArrayDeserializer();
    try (var hbase = ConnectionFactory.createConnection(HBaseConfiguration.create());
        var table = hbase.getTable(TableName.valueOf("logs"));
        var consumer = new KafkaConsumer<>(settings, bytes, bytes)) {
      consumer.subscribe(List.of("logs"));
      while (true) {
        var puts = new ArrayList<Put>();
        for (var record : consumer.poll(Duration.ofSeconds(1))) {
          var key = record.topic() + "-" + record.partition() + "-" + record.offset();
          var row = new Put(Bytes.toBytes(key));
          puts.add(row.addColumn(Bytes.toBytes("log"), Bytes.toBytes("line"), record.value()));
        }
        if (puts.isEmpty()) continue;
        table.put(puts);
        try {
          consumer.commitSync();
        } catch (CommitFailedException | RebalanceInProgressException e) {
          System.err.println("not committed, another member will write these rows again: " + e.getMessage());
        }
      }
    }
  }
}
