/** Stands in for host/real-timers.ts where a test lets time pass by fake timers: `vi.mock(…, () => import(this))`. */
export const setTimeout = (callback: () => void, delayMs: number) => globalThis.setTimeout(callback, delayMs);
export const clearTimeout = (timer: NodeJS.Timeout | undefined) => globalThis.clearTimeout(timer);
