/** Prints events for the runner, one JSON object per line. */
final class Events {
  private Events() {}

  /** @param fields alternating names and values; values other than numbers and booleans are quoted */
  static synchronized void emit(String event, Object... fields) {
    StringBuilder line = new StringBuilder("{\"event\":").append(quote(event));
    for (int i = 0; i < fields.length; i += 2) {
      Object value = fields[i + 1];
      line.append(',').append(quote((String) fields[i])).append(':');
      line.append(value instanceof Number || value instanceof Boolean ? value : quote(String.valueOf(value)));
    }
    System.out.println(line.append('}'));
    System.out.flush();
  }

  private static String quote(String text) {
    StringBuilder out = new StringBuilder("\"");
    for (char c : text.toCharArray()) {
      if (c == '"' || c == '\\') out.append('\\').append(c);
      else if (c < ' ') out.append(' ');
      else out.append(c);
    }
    return out.append('"').toString();
  }
}
