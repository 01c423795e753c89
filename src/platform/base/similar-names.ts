/** Suggests corrections for misspelled names. */

/** Shorter names may differ only in letter case, because two edits would match almost anything. */
const SHORT = 4;

/** To be appended to "there is no X"; empty if no name is similar. */
export function didYouMean(name: string, known: Iterable<string>): string {
  const near = nearestOf(name, known);
  return near === null ? "" : `; did you mean ${near}?`;
}

/**
 * The known name within two edits, ignoring case, so that a misspelled setting is not silently ignored. `min` instead
 * of `max` is not a misspelling: `fetch.min.bytes` is a setting of consumers.
 */
export function nearestOf(name: string, known: Iterable<string>): string | null {
  const typed = name.toLowerCase();
  const opposite = typed.replace(/\b(min|max)\b/, (word) => (word === "min" ? "max" : "min"));
  let best: string | null = null;
  let bestDistance = name.length < SHORT ? 1 : 3;
  for (const one of known) {
    if (one === opposite && opposite !== typed) continue;
    const distance = editDistance(typed, one.toLowerCase(), bestDistance);
    if (distance < bestDistance) [best, bestDistance] = [one, distance];
  }
  return best;
}

/** Levenshtein distance, or `limit` as soon as it is reached. */
function editDistance(a: string, b: string, limit: number): number {
  if (Math.abs(a.length - b.length) >= limit) return limit;
  let row = Array.from({ length: b.length + 1 }, (_, i) => i);
  for (let i = 1; i <= a.length; i++) {
    const next = [i];
    for (let j = 1; j <= b.length; j++) {
      const change = a[i - 1] === b[j - 1] ? 0 : 1;
      next.push(Math.min((row[j] ?? 0) + 1, (next[j - 1] ?? 0) + 1, (row[j - 1] ?? 0) + change));
    }
    row = next;
  }
  return Math.min(row[b.length] ?? limit, limit);
}
