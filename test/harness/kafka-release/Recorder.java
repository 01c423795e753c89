/** Entry point of record.mjs. The arguments are the parts to record. */
public final class Recorder {
  public static void main(String[] parts) {
    try {
      for (String part : parts) {
        System.err.println("recording " + part);
        record(part);
      }
    } catch (Throwable e) {
      e.printStackTrace();
      Runtime.getRuntime().halt(1); // Kafka's threads would keep the JVM alive
    }
    Runtime.getRuntime().halt(0);
  }

  private static void record(String part) throws Exception {
    switch (part) {
      case "messages" -> {
        Declarations.record();
        Messages.record();
      }
      case "errors" -> ErrorResponses.record();
      case "internal" -> InternalRecords.record();
      case "records" -> {
        RecordFormats.record();
        Hashes.record();
      }
      case "disk" -> LogDirectories.record();
      case "settings" -> Settings.record();
      case "broker" -> Exchanges.record();
      default -> throw new IllegalArgumentException("unknown part " + part);
    }
  }
}
