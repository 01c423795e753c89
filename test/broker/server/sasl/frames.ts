import type { Socket } from "node:net";

/** Yields the frames received on a connection, with their length prefix, until it closes. */
export async function* framesOf(socket: Socket): AsyncGenerator<Buffer, undefined> {
  let bytes = Buffer.alloc(0);
  for await (const chunk of socket) {
    bytes = Buffer.concat([bytes, chunk as Buffer]);
    while (bytes.length >= 4 && bytes.length >= 4 + bytes.readInt32BE()) {
      const end = 4 + bytes.readInt32BE();
      yield bytes.subarray(0, end);
      bytes = bytes.subarray(end);
    }
  }
}
