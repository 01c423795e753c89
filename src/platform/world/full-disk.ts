/** Handling of full disks: a Disk wrapper that releases reserved space (ballast-file.ts), and retry helpers. */
import { override } from "../base/method-override-proxy.js";
import type { BallastFile } from "./ballast-file.js";
import type { Clock } from "./clock.js";
import { DiskFault, isExhausted, isFull, type Disk, type DiskFile, type FileRegion } from "./disk.js";

/** The delay before retrying an operation that ran out of space. */
export const FULL_RETRY_MS = 200;

/**
 * Retries `step` until disk space and file descriptors are available. It must be safe to repeat after a partial
 * failure.
 * @param goesOn decides after each failure whether to retry; `first` is true for the first failure
 * @throws DiskFault "full" or "crowded" if `goesOn` returns false
 */
export async function retryWhileExhausted<T>(
  clock: Clock,
  step: () => T | Promise<T>,
  goesOn: (fault: DiskFault, first: boolean) => boolean,
): Promise<T> {
  for (let first = true; ; first = false) {
    try {
      return await step();
    } catch (error) {
      if (!isExhausted(error) || !goesOn(error, first)) throw error;
    }
    await new Promise<void>((resolve) => clock.after(FULL_RETRY_MS, resolve));
  }
}

/** Runs optional work. @returns false if disk space or descriptors have run out */
export async function unlessExhausted(step: () => unknown): Promise<boolean> {
  try {
    await step();
    return true;
  } catch (error) {
    if (isExhausted(error)) return false;
    throw error;
  }
}

export interface BallastUse {
  readonly ballast: Pick<BallastFile, "givePiece">;
  /** Whether the file holds bulk data, whose writes may not use the ballast. */
  isBulk(path: string): boolean;
  /** Called when an operation runs out of space, even if the ballast then lets it succeed. */
  onFull(): void;
  /** Called when a write or fsync has failed permanently, before its caller gets the error. */
  onFailure?(): void;
}

/**
 * Retries operations that run out of space, releasing one piece of the ballast each time. Removals also wait for space,
 * which they need only on copy-on-write file systems. An fsync that runs out of space, as on NFS and thin volumes, is
 * reported as "failed": the kernel may have dropped the dirty pages, so it must not be retried.
 */
export function withBallast(disk: Disk, clock: Clock, use: BallastUse): Disk {
  const awaited = async (call: () => Promise<void>): Promise<void> => {
    for (;;) {
      try {
        return await call();
      } catch (error) {
        releaseBallast(use, error);
      }
    }
  };
  const removal = (call: () => Promise<void>) =>
    retryWhileExhausted(
      clock,
      () => awaited(call),
      () => true,
    );
  return override(disk, {
    open(path, options) {
      return new BallastedFile(
        atOnce(use, () => disk.open(path, options)),
        use,
      );
    },
    makeDirectory: (path) => awaited(() => disk.makeDirectory(path)),
    rename: (from, to) => awaited(() => disk.rename(from, to)),
    unlink: (path) => removal(() => disk.unlink(path)),
    removeTree: (path) => removal(() => disk.removeTree(path)),
    syncDirectory: (path) => disk.syncDirectory(path).catch((error: unknown) => failedSync(use, error)),
  });
}

class BallastedFile implements DiskFile {
  constructor(
    readonly file: DiskFile,
    readonly use: BallastUse,
  ) {}

  get path(): string {
    return this.file.path;
  }

  writeAt(position: number, parts: readonly Uint8Array[]): void {
    for (;;) {
      try {
        return this.file.writeAt(position, parts);
      } catch (error) {
        releaseBallast(this.use, error, this.use.isBulk(this.path));
      }
    }
  }

  announce(position: number, parts: readonly Uint8Array[]): void {
    this.file.announce?.(position, parts);
  }

  truncate(bytes: number): void {
    atOnce(this.use, () => this.file.truncate(bytes));
  }

  sync(): Promise<void> {
    return this.file.sync().catch((error: unknown) => failedSync(this.use, error));
  }

  size(): number {
    return this.file.size();
  }

  readAt(position: number, into: Uint8Array): number {
    return this.file.readAt(position, into);
  }

  read(position: number, into: Uint8Array): Promise<number> {
    return this.file.read(position, into);
  }

  region(position: number, length: number): FileRegion | null {
    return this.file.region?.(position, length) ?? null;
  }

  close(): void {
    this.file.close();
  }
}

function atOnce<T>(use: BallastUse, call: () => T): T {
  for (;;) {
    try {
      return call();
    } catch (error) {
      releaseBallast(use, error);
    }
  }
}

/** @throws `error`, unless another attempt may succeed */
function releaseBallast(use: BallastUse, error: unknown, isBulk = false): void {
  if (error instanceof DiskFault && error.code === "failed") use.onFailure?.();
  if (!isFull(error)) throw error;
  use.onFull();
  if (isBulk || !use.ballast.givePiece()) throw error;
}

function failedSync(use: BallastUse, error: unknown): never {
  if (error instanceof DiskFault && (error.code === "failed" || error.code === "full")) use.onFailure?.();
  if (!isFull(error)) throw error;
  const detail = "the disk ran out of space during fsync: free some space, then restart this node";
  throw new DiskFault("failed", error.path, detail, { cause: error });
}
