type Check<T> = () => T | false | null | Promise<T | false | null>;

export function until<T>(timeoutMs: number, what: string, check: Check<T>, intervalMs?: number): Promise<T>;
export const retryUntil: typeof until;
