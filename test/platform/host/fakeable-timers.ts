/** Replaces host/real-timers.ts in tests that use fake timers: `vi.mock(…, () => import(this))`. */
export const setTimeout = (callback: () => void, delayMs: number) => globalThis.setTimeout(callback, delayMs);
export const clearTimeout = (timer: NodeJS.Timeout | undefined) => globalThis.clearTimeout(timer);
