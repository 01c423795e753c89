/**
 * Observes simulated disk and network I/O. The observer is set on the scheduler, and costs only a null check if absent.
 * It runs inside a node's call, so it must not throw, draw random numbers or change the simulation. It should only
 * record data, which is checked after the event (simulator/probes/).
 */
import type { Connection } from "../../platform/world/network.js";
import type { FileContent, SyncSnapshot } from "./file-content.js";

/** An opaque object that identifies a machine's disk. */
export type DiskIdentity = object;

/** The part of a World's lifetime state that an observer can read. */
export interface ObservedLife {
  readonly halted: boolean;
  readonly thread: { readonly name: string };
}

export interface ObservedConnection extends Pick<Connection, "local" | "remote"> {
  readonly isReceiving: boolean;
}

export interface Observer {
  /**
   * Called when bytes reach the page cache, or earlier if the process announces a buffered write. `path` is the path
   * with which the file was opened.
   */
  written(disk: DiskIdentity, path: string, file: FileContent, position: number): void;
  /** Called when announced bytes will never be written, because the process that buffered them has exited. */
  dropped(disk: DiskIdentity, file: FileContent): void;
  truncated(disk: DiskIdentity, path: string, file: FileContent): void;
  /** Called after a successful sync, which made the data in `snapshot` durable. */
  synced(disk: DiskIdentity, path: string, file: FileContent, snapshot: SyncSnapshot): void;
  syncFailed(disk: DiskIdentity, path: string, life: ObservedLife): void;
  /** Called after a directory entry was created, replaced or removed. */
  named(disk: DiskIdentity, path: string): void;
  /** Called after directory entries have become durable. */
  namesSynced(disk: DiskIdentity): void;
  /** Called after a power loss, a bit flip or a disk replacement. The observer must reread all files. */
  invalidated(disk: DiskIdentity): void;
  /**
   * Called after a volume lost its unsynced data or was replaced with an empty volume. The observer must reread its
   * files.
   */
  remounted(disk: DiskIdentity, path: string, volume: "same" | "empty"): void;
  /** A message was sent on a stream, from one machine to another. */
  sent(life: ObservedLife, from: string, to: string, method: string, message: Uint8Array): void;
  /** A message of a stream has arrived. */
  arrived(from: string, to: string, method: string, message: Uint8Array): void;
  /** Called with a connection's bytes when the sender's kernel accepts them, and when they are delivered. */
  wrote(connection: ObservedConnection, bytes: Uint8Array): void;
  delivered(connection: ObservedConnection, bytes: Uint8Array): void;
}
