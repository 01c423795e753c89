/**
 * The client connections of this thread, oldest first. When descriptors run out, files take precedence over them. The
 * newest is closed first, because it would have been rejected if the file had been opened earlier.
 */
import type * as net from "node:net";

const sockets = new Set<net.Socket>();

export function addClient(socket: net.Socket): void {
  sockets.add(socket);
  socket.once("close", () => sockets.delete(socket));
}

/** Exempts a connection that has proved to belong to another node. */
export function removeClient(socket: net.Socket): void {
  sockets.delete(socket);
}

/**
 * Frees one descriptor before it returns.
 * @param keptCount this many connections stay open, so that an operator can still reach the node
 * @returns false if no connection was closed
 */
export function closeNewestClient(keptCount: number): boolean {
  if (sockets.size <= keptCount) return false;
  const newest = [...sockets].findLast((socket) => !socket.destroyed);
  if (newest === undefined) return false;
  sockets.delete(newest);
  newest.destroy();
  return true;
}
