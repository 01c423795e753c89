/** Exponential backoff with jitter, so that many clients do not retry together. */
export function backoffMs(
  attempt: number,
  limits: { readonly firstMs: number; readonly maxMs: number },
  draw: number,
): number {
  const full = Math.min(limits.maxMs, limits.firstMs * 2 ** Math.min(attempt, 30));
  return full * (0.75 + draw * 0.25);
}
