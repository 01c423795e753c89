import java.io.BufferedOutputStream;
import java.io.FileOutputStream;
import org.apache.hadoop.hbase.HBaseConfiguration;
import org.apache.hadoop.hbase.TableName;
import org.apache.hadoop.hbase.client.ColumnFamilyDescriptorBuilder;
import org.apache.hadoop.hbase.client.ConnectionFactory;
import org.apache.hadoop.hbase.client.Scan;
import org.apache.hadoop.hbase.client.TableDescriptorBuilder;

/** `Rows create` makes the table; `Rows write FILE` writes the line of each row to a file. */
class Rows {
  static final TableName LOGS = TableName.valueOf("logs");

  public static void main(String[] arguments) throws Exception {
    try (var hbase = ConnectionFactory.createConnection(HBaseConfiguration.create())) {
      if (arguments[0].equals("create")) {
        var table = TableDescriptorBuilder.newBuilder(LOGS).setColumnFamily(ColumnFamilyDescriptorBuilder.of("log"));
        try (var admin = hbase.getAdmin()) {
          admin.createTable(table.build());
        }
        return;
      }
      try (var table = hbase.getTable(LOGS); var scanner = table.getScanner(new Scan());
          var out = new BufferedOutputStream(new FileOutputStream(arguments[1]))) {
        for (var row : scanner) {
          out.write(row.value());
          out.write('\n');
        }
      }
    }
  }
}
