/**
 * Detects dead gRPC connections by silence. grpc-js ends a connection whose ping is not acknowledged in time, even
 * while data arrives, and on a slow link the ping waits behind that data. So its pings only provide traffic here.
 */
import { clearTimeout, setTimeout } from "../real-timers.js";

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

/** @returns a function that stops watching */
export function watchSilence(connection: WatchedConnection): () => void {
  let last = { bytesRead: 0, bytesWritten: 0 };
  let silentChecks = 0;
  const check = (): void => {
    const counters = connection.counters();
    if (counters === null) return;
    const { bytesRead, bytesWritten } = counters;
    silentChecks = bytesRead === last.bytesRead ? silentChecks + 1 : 0;
    if (silentChecks >= SILENT_CHECKS_MAX) return connection.onSilent();
    if (silentChecks === 0 && bytesWritten === last.bytesWritten) connection.acknowledge();
    last = { bytesRead, bytesWritten };
    timer = setTimeout(check, CHECK_EVERY_MS).unref();
  };
  let timer = setTimeout(check, CHECK_EVERY_MS).unref();
  return () => clearTimeout(timer);
}
