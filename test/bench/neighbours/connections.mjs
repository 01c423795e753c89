/** Connections of the heavy clients. They have their own source address, as an application on another host has. */
import { once } from "node:events";
import net from "node:net";
import { Duplex } from "node:stream";
import tls from "node:tls";
import { built, Client, MIB } from "../aged/client.mjs";
import { sleep } from "../lib/processes.mjs";
import { Link } from "../lib/raw-client.mjs";

const { encodeRequestFrame } = built("protocol/wire/frame.js");
const { FetchRequest } = built("protocol/wire/messages/01-fetch.js");

const ADDRESSES = { host: "127.0.0.1", localAddress: "127.0.0.2", noDelay: true };
const WRITES_PER_SECOND = 10;

/** Never catches up after a pause, as a slow link does not. */
function throttled(socket, bytesPerSecond) {
  const pieceBytes = Math.ceil(bytesPerSecond / WRITES_PER_SECOND);
  async function write(bytes) {
    for (let at = 0; at < bytes.length && !socket.destroyed; at += pieceBytes) {
      const piece = bytes.subarray(at, at + pieceBytes);
      const written = new Promise((resolve) => socket.write(piece, resolve));
      await Promise.all([written, sleep((1000 * piece.length) / bytesPerSecond)]);
    }
  }
  const stream = new Duplex({ read() {}, write: (bytes, _, done) => void write(bytes).then(() => done()) });
  socket.on("data", (bytes) => stream.push(bytes)).on("close", () => stream.destroy());
  return stream;
}

/** A client of broker 1 with a single connection, which is not reopened. */
export class Connection extends Client {
  #socket;
  #link;

  /** @param bytesPerSecond limits the upload */
  static async open(port, bytesPerSecond) {
    const socket = net.connect({ ...ADDRESSES, port }).on("error", () => undefined);
    await once(socket, "connect");
    const connection = new Connection([`${ADDRESSES.host}:${port}`]);
    connection.#socket = socket;
    connection.#link = new Link(bytesPerSecond === undefined ? socket : throttled(socket, bytesPerSecond));
    return connection;
  }

  async link() {
    if (this.#socket.destroyed) throw new Error("the connection ended");
    return this.#link;
  }

  /** A reset leaves no socket in TIME_WAIT, so a storm does not exhaust the ephemeral ports. */
  close() {
    if (!this.#socket.destroyed) this.#socket.resetAndDestroy();
  }
}

/** Fetches a topic from its start with the Java client's limits. */
function fetchFrame(topic, partitionCount) {
  const partitions = Array.from({ length: partitionCount }, (_, partition) => ({
    partition,
    fetchOffset: 0n,
    partitionMaxBytes: MIB,
  }));
  const limits = { maxWaitMs: 500, minBytes: 1, maxBytes: 50 * MIB };
  const request = { replicaId: -1, sessionEpoch: -1, ...limits, topics: [{ topic, partitions }] };
  return Buffer.concat(encodeRequestFrame(FetchRequest, 12, { correlationId: 1, clientId: "bench" }, request));
}

/**
 * Repeats one fetch until the connection ends. Responses are discarded, so the client costs less CPU than the broker.
 *
 * @param options `ca` selects TLS, with `ciphers`. `bytesPerSecond` limits the download. After each response, the next request is sent,
 *   and its response stays unread for `pauseMs`.
 * @param onBytes receives the size of each read, and `onResponse` that of each complete response
 */
export async function fetchRepeatedly(options, onBytes, onResponse) {
  const { port, ca, ciphers, topic, partitions, bytesPerSecond, pauseMs } = options;
  const request = fetchFrame(topic, partitions);
  const prefix = Buffer.alloc(4);
  let received = 0;
  function callback(count, buffer) {
    if (received < prefix.length) buffer.copy(prefix, received, 0, count);
    received += count;
    onBytes(count);
    let waitMs = bytesPerSecond === undefined ? 0 : (1000 * count) / bytesPerSecond;
    if (received > prefix.length && received === prefix.length + prefix.readInt32BE()) {
      onResponse(received);
      received = 0;
      waitMs += pauseMs ?? 0;
      socket.write(request);
    }
    if (waitMs > 0) setTimeout(() => socket.resume(), waitMs);
    return waitMs === 0;
  }
  const target = { ...ADDRESSES, port, ca, ciphers, onread: { buffer: Buffer.alloc(65_536), callback } };
  const socket = (ca === undefined ? net : tls).connect(target, () => socket.write(request));
  await once(socket, "close");
  throw new Error("the connection ended");
}
