/** Counts durations in 64 buckets per power of two, so percentiles are accurate to 1.6 %. Not thread-safe. */
final class Histogram {
  private static final int SUB = 64;
  private static final int SUB_BITS = 6;
  private final long[] counts = new long[SUB * 60];
  private long total;
  private long max;

  void record(long nanos) {
    long value = Math.max(0, nanos);
    counts[bucket(value)]++;
    total++;
    if (value > max) max = value;
  }

  long count() {
    return total;
  }

  double maxMs() {
    return max / 1e6;
  }

  /** @param quantile 0 to 1. @return the upper edge of its bucket in milliseconds, never above the maximum seen */
  double ms(double quantile) {
    long rank = (long) Math.ceil(quantile * total);
    long seen = 0;
    for (int i = 0; i < counts.length; i++) {
      seen += counts[i];
      if (seen >= rank && seen > 0) return Math.min(upperEdge(i), max) / 1e6;
    }
    return maxMs();
  }

  /** Percentiles as fields of an event. */
  Object[] fields() {
    return new Object[] {"count", total, "p50", ms(0.5), "p95", ms(0.95), "p99", ms(0.99),
        "p999", ms(0.999), "max", maxMs()};
  }

  private static int bucket(long value) {
    if (value < SUB) return (int) value;
    int shift = 63 - Long.numberOfLeadingZeros(value) - SUB_BITS;
    return (shift + 1) * SUB + (int) ((value >>> shift) - SUB);
  }

  private static long upperEdge(int bucket) {
    if (bucket < SUB) return bucket;
    int shift = bucket / SUB - 1;
    return ((long) (bucket % SUB + SUB + 1) << shift) - 1;
  }
}
