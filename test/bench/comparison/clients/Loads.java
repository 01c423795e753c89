import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Arrays;
import java.util.stream.Stream;

/**
 * Runs one load per line of stdin: a class name and its options. All loads on a cluster share this JVM, because a new
 * one would compile the client during each measurement, on the cores that the brokers need.
 *
 * <p>Events: those of the load, then closed.
 */
public final class Loads {
  public static void main(String[] common) throws Exception {
    BufferedReader commands = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = commands.readLine()) != null; ) {
      String[] words = line.split(" ");
      String[] args = Stream.concat(Arrays.stream(words).skip(1), Arrays.stream(common)).toArray(String[]::new);
      switch (words[0]) {
        case "Produce" -> Produce.main(args);
        case "Consume" -> Consume.main(args);
        case "Latency" -> Latency.main(args);
        case "Wire" -> Wire.main(args);
        default -> throw new IllegalArgumentException("unknown load " + words[0]);
      }
      Events.emit("closed");
    }
  }
}
