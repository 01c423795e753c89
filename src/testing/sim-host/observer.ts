/**
 * Observes the bytes that reach simulated disks and wires. Set on the scheduler; without one, the cost is a null check.
 * It is called during a node's call, so it must not throw, draw random numbers or change anything: record here, and check after the event (simulator/probes/).
 */
import type { Connection } from "../../platform/world/network.js";
import type { FileContent, SyncSnapshot } from "./file-content.js";

/** The disk of a machine, which an observer only tells apart from others. */
export type DiskIdentity = object;

/** What an observer sees of a World's life. */
export interface ObservedLife {
  readonly halted: boolean;
  readonly thread: { readonly name: string };
}

export interface ObservedConnection extends Pick<Connection, "local" | "remote"> {
  readonly isReceiving: boolean;
}

export interface Observer {
  /** After the page cache has the bytes, or earlier if they are announced. `path` is the one that the file was opened under. */
  written(disk: DiskIdentity, path: string, file: FileContent, position: number): void;
  /** Announced bytes will not be written: their process has ended. */
  dropped(disk: DiskIdentity, file: FileContent): void;
  truncated(disk: DiskIdentity, path: string, file: FileContent): void;
  /** A sync succeeded: what the snapshot holds is durable. */
  synced(disk: DiskIdentity, path: string, file: FileContent, snapshot: SyncSnapshot): void;
  syncFailed(disk: DiskIdentity, path: string, life: ObservedLife): void;
  /** A name was created, replaced or removed. */
  named(disk: DiskIdentity, path: string): void;
  /** Names have become durable. */
  namesSynced(disk: DiskIdentity): void;
  /** Power was lost, a bit was flipped, or the disk was replaced: read all files again. */
  invalidated(disk: DiskIdentity): void;
  /** One volume is back without what it had not synced, or an empty one is in its place: read its files again. */
  remounted(disk: DiskIdentity, path: string, volume: "same" | "empty"): void;
  /** A message was sent on a stream, from one machine to another. */
  sent(life: ObservedLife, from: string, to: string, method: string, message: Uint8Array): void;
  /** A message of a stream has arrived. */
  arrived(from: string, to: string, method: string, message: Uint8Array): void;
  /** Bytes of a connection, as the kernel took them and as they were delivered; `server` is the side that was dialled. */
  wrote(connection: ObservedConnection, bytes: Uint8Array): void;
  delivered(connection: ObservedConnection, bytes: Uint8Array): void;
}
