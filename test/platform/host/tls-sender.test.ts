import { randomBytes } from "node:crypto";
import type { Socket } from "node:net";
import { Writable } from "node:stream";
import { expect, test } from "vitest";
import { TlsSender } from "../../../src/platform/host/network/tls-sender.js";

test("a socket is given one piece at a time, in order, and a write is done after its last byte", async () => {
  const pieces: Buffer[] = [];
  let heldMax = 0;
  const socket = new Writable({
    writev(chunks, done) {
      heldMax = Math.max(heldMax, socket.writableLength);
      pieces.push(Buffer.concat(chunks.map(({ chunk }) => chunk as Buffer)));
      setImmediate(done);
    },
  });
  const sender = new TlsSender(socket as Socket, 100);
  const writes = [[99], [100], [], [1, 101, 598]].map((sizes) => sizes.map((bytes) => randomBytes(bytes)));
  const doneAt = writes.map(
    (parts) => new Promise((done) => sender.send(parts, () => done(Buffer.concat(pieces).length))),
  );
  expect(await Promise.all(doneAt)).toEqual([99, 199, 199, 899]);
  expect(Buffer.concat(pieces)).toEqual(Buffer.concat(writes.flat()));
  expect([heldMax, sender.pendingBytes, sender.isBusy]).toEqual([100, 0, false]);
});
