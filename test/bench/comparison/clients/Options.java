import java.util.HashMap;
import java.util.Map;

/** Command line options of the form {@code --name value}. A missing option without a fallback ends the program. */
final class Options {
  private final Map<String, String> values = new HashMap<>();

  Options(String[] args) {
    // Every client starts here. Without this handler, other threads would wait forever for one that has failed.
    Thread.setDefaultUncaughtExceptionHandler((thread, failure) -> {
      Throwable cause = failure;
      while (cause.getCause() != null) cause = cause.getCause();
      Events.emit("error", "message", cause);
      Runtime.getRuntime().halt(1);
    });
    if (args.length % 2 != 0) throw new IllegalArgumentException("options come in pairs: --name value");
    for (int i = 0; i < args.length; i += 2) values.put(args[i].substring(2), args[i + 1]);
  }

  String text(String name) {
    String value = values.get(name);
    if (value == null) throw new IllegalArgumentException("missing option --" + name);
    return value;
  }

  String text(String name, String fallback) {
    return values.getOrDefault(name, fallback);
  }

  long number(String name, long fallback) {
    return Long.parseLong(values.getOrDefault(name, Long.toString(fallback)));
  }
}
