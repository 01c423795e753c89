/**
 * Detects dead gRPC connections by silence. grpc-js ends a connection whose ping is not acknowledged in time, even
 * while data arrives, and on a slow link the ping waits behind that data. So its pings only provide traffic here.
 */
import { clearTimeout, setInterval } from "../real-timers.js";

export const PING_EVERY_MS = 5_000;
/** Checks are counted rather than timed, so that a pause of this process does not count as the peer's silence. */
const CHECK_EVERY_MS = 1_000;
const SILENT_CHECKS_MAX = 10;

export interface WatchedConnection {
  /** Null once it is closed. */
  counters(): { readonly bytesRead: number; readonly bytesWritten: number } | null;
  /** Sends a few bytes. A peer whose pings wait behind its own data would otherwise receive nothing. */
  acknowledge(): void;
  onSilent(): void;
}

/** All connections of a thread share one timer, because waking an idle thread costs more than the checks. */
const checks = new Set<() => void>();
let timer: NodeJS.Timeout | undefined;

/** @returns a function that stops watching */
export function watchSilence(connection: WatchedConnection): () => void {
  let last = { bytesRead: 0, bytesWritten: 0 };
  let silentChecks = 0;
  const stop = (): void => {
    if (checks.delete(check) && checks.size === 0) clearTimeout(timer);
  };
  const check = (): void => {
    const counters = connection.counters();
    if (counters === null) return stop();
    const { bytesRead, bytesWritten } = counters;
    silentChecks = bytesRead === last.bytesRead ? silentChecks + 1 : 0;
    if (silentChecks >= SILENT_CHECKS_MAX) {
      stop();
      return connection.onSilent();
    }
    if (silentChecks === 0 && bytesWritten === last.bytesWritten) connection.acknowledge();
    last = { bytesRead, bytesWritten };
  };
  if (checks.add(check).size === 1) timer = setInterval(() => checks.forEach((one) => one()), CHECK_EVERY_MS).unref();
  return stop;
}
