/** Records that the kernel sends from their files arrive as if they had been read and written. */
import * as fs from "node:fs";
import * as path from "node:path";
import { expect, test, vi } from "vitest";
import type { LogState } from "../../../src/broker/log/log-state.js";
import { DeferredRead } from "../../../src/broker/log/read/deferred-read.js";
import type { ReadPlan } from "../../../src/broker/log/types.js";
import type { ClientMemory } from "../../../src/broker/server/memory/client-memory.js";
import { ResponseStream } from "../../../src/broker/server/memory/response-stream.js";
import { canSendFiles } from "../../../src/platform/host/network/zero-copy-sendfile.js";
import type { DiskFile } from "../../../src/platform/world/disk.js";
import { MemoryShare } from "../../../src/platform/world/memory-budget.js";
import type { Connection } from "../../../src/platform/world/network.js";
import { drawsFrom } from "../../broker/log/world.js";
import { hostWorldFactory } from "./world-factory.js";

const KIB = 1024;
const nothing = () => undefined;

/** The log that the files belong to. */
const logOf = () => ({ closed: false, cuts: 0, isHot: (): boolean => true });

function stored(
  file: DiskFile,
  position: number,
  bytes: number,
  log = logOf(),
  onFault: (error: unknown) => void = nothing,
) {
  const plan = { ranges: [{ file, position, bytes, hot: true }], fromDisk: false } as unknown as ReadPlan;
  return new DeferredRead(log as unknown as LogState, plan, onFault).parts(0, bytes);
}

function streamOf(connection: Connection, share = new MemoryShare("responses", Infinity)) {
  const memory = { world: { own: nothing }, responses: { share }, onChunk: nothing } as unknown as ClientMemory;
  const owner = { chunkBytes: () => 100 * KIB, onProgress: nothing, onLost: () => connection.destroy() };
  const stream = new ResponseStream(memory, null, connection, owner);
  connection.onEnd(() => stream.close());
  return stream;
}

test("the zero-copy system call is available on Linux", () => {
  expect(canSendFiles()).toBe(process.platform === "linux");
});

test.runIf(process.platform === "linux").each([1, 2, 3, 4, 5, 6])(
  "file and buffer bytes arrive in order, however slowly they are read (seed %i)",
  async (seed) => {
    const draw = drawsFrom(seed); // draw(n) returns a number below n
    const worlds = await hostWorldFactory();
    try {
      const { network, disk } = await worlds.world({ disk: "d" });
      const content = Buffer.from(Array.from({ length: 6000 * KIB }, () => 0)).map((_, i) => (i * 31 + (i >> 8)) & 255);
      fs.writeFileSync(path.join(worlds.root, "d", "log"), content);
      const file = disk.open("log");
      const sent: Uint8Array[] = [];
      let lent = 0;
      const send = (connection: Connection): void => {
        expect(connection.sendsFiles).toBe(true);
        const stream = streamOf(connection);
        lent = 12;
        for (let i = 0; i < 12; i++) {
          const parts: Uint8Array[] = [];
          for (let k = draw(5); k >= 0; k--) {
            const isOfFile = draw(3) > 0;
            const bytes = 1 + draw(draw(3) > 0 ? 2000 * KIB : 100);
            const from = draw(content.length - bytes);
            const log = { ...logOf(), isHot: () => draw(8) > 0 };
            parts.push(...(isOfFile ? stored(file, from, bytes, log) : [content.subarray(from, from + bytes)]));
            sent.push(content.subarray(from, from + bytes));
          }
          stream.send(parts, () => (--lent === 0 ? connection.finish() : undefined));
        }
      };
      const { port } = await network.listen({ host: "127.0.0.1", port: 0 }, (connection) => {
        connection.onData(() => send(connection));
      });
      const client = await network.connect({ host: "127.0.0.1", port, timeoutMs: 5_000 });
      const received: Uint8Array[] = [];
      await new Promise<void>((resolve) => {
        client.onData((chunk) => {
          received.push(Uint8Array.from(chunk));
          if (draw(10) > 0) return;
          client.pause();
          setTimeout(() => client.resume(), draw(4));
        });
        client.onFinish(resolve);
        client.write([Uint8Array.of(1)]);
      });
      expect(Buffer.compare(Buffer.concat(received), Buffer.concat(sent))).toBe(0);
      expect(lent).toBe(0);
    } finally {
      await worlds.end();
    }
  },
);

test.runIf(process.platform === "linux")("data for a disconnected client never reaches another client", async () => {
  const draw = drawsFrom(7);
  const worlds = await hostWorldFactory();
  try {
    const { network, disk } = await worlds.world({ disk: "d" });
    const files = Array.from({ length: 8 }, (_, i) => {
      fs.writeFileSync(path.join(worlds.root, "d", `${i}`), Buffer.alloc(3000 * KIB, i));
      return disk.open(`${i}`);
    });
    const { port } = await network.listen({ host: "127.0.0.1", port: 0 }, (connection) => {
      connection.onData(([which = 0]) => {
        const stream = streamOf(connection);
        for (let i = 0; i < 4; i++) stream.send(stored(files[which] as DiskFile, 0, 3000 * KIB), nothing);
      });
    });
    let others = 0;
    const client = async (which: number): Promise<void> => {
      const connection = await network.connect({ host: "127.0.0.1", port, timeoutMs: 5_000 });
      let left = draw(12000 * KIB);
      await new Promise<void>((resolve) => {
        connection.onEnd(() => resolve());
        connection.onData((chunk) => {
          if (chunk[0] !== which || chunk.at(-1) !== which) others++;
          if ((left -= chunk.length) < 0) connection.destroy();
        });
        connection.write([Uint8Array.of(which)]);
      });
    };
    await Promise.all(
      files.map(async (_, which) => {
        for (let i = 0; i < 12; i++) await client(which);
      }),
    );
    expect(others).toBe(0);
  } finally {
    await worlds.end();
  }
});

test.runIf(process.platform === "linux")(
  "a paused client holds one TLS record, and pages evicted meanwhile are read by other threads",
  async () => {
    const worlds = await hostWorldFactory();
    try {
      const { network, disk } = await worlds.world({ disk: "d" });
      fs.writeFileSync(path.join(worlds.root, "d", "log"), Buffer.alloc(20_000 * KIB, 5));
      const file = disk.open("log");
      const reads = vi.spyOn(file, "read");
      const [log, share] = [logOf(), new MemoryShare("responses", Infinity)];
      const { port } = await network.listen({ host: "127.0.0.1", port: 0 }, (connection) => {
        connection.onData(() =>
          streamOf(connection, share).send(stored(file, 0, 20_000 * KIB, log), () => connection.finish()),
        );
      });
      const client = await network.connect({ host: "127.0.0.1", port, timeoutMs: 5_000 });
      let received = 0;
      const finished = new Promise<void>((resolve) => client.onFinish(resolve));
      client.onData((chunk) => (received += chunk.filter((byte) => byte === 5).length));
      client.pause();
      client.write([Uint8Array.of(1)]);
      await vi.waitFor(() => expect(share.usedBytes).toBeGreaterThan(0));
      expect([share.peakBytes, reads.mock.calls.length]).toEqual([16_000, 0]);
      log.isHot = () => false;
      client.resume();
      await finished;
      expect([received, share.peakBytes, share.usedBytes]).toEqual([20_000 * KIB, 100 * KIB, 0]);
      expect(reads.mock.calls.length).toBeGreaterThan(100);
    } finally {
      await worlds.end();
    }
  },
);

test.runIf(process.platform === "linux")(
  "truncating a file closes only the connections that are sending the removed bytes",
  async () => {
    const worlds = await hostWorldFactory();
    try {
      const { network, disk } = await worlds.world({ disk: "d" });
      const files = ["truncated", "other"].map((name) => {
        fs.writeFileSync(path.join(worlds.root, "d", name), new Uint8Array(400 * KIB));
        return disk.open(name);
      });
      const { port } = await network.listen({ host: "127.0.0.1", port: 0 }, (connection) => {
        const stream = streamOf(connection);
        connection.onData(([which = 0]) => {
          const file = files[which];
          stream.send(file === undefined ? [new Uint8Array(200 * KIB)] : stored(file, 0, 200 * KIB), nothing);
        });
      });
      const ends: string[] = [];
      const client = async (name: string, ...asked: readonly number[]): Promise<void> => {
        const connection = await network.connect({ host: "127.0.0.1", port, timeoutMs: 5_000 });
        connection.onEnd((end) => ends.push(`${name} ${end}`));
        for (const which of asked) {
          let left = 200 * KIB;
          await new Promise<void>((resolve) => {
            connection.onData((chunk) => ((left -= chunk.length) === 0 ? resolve() : undefined));
            connection.write([Uint8Array.of(which)]);
          });
        }
      };
      const [TRUNCATED, OTHER, MEMORY] = [0, 1, 2];
      await client("reader", TRUNCATED);
      await client("reader who has gone on", TRUNCATED, OTHER);
      await client("reader who has come back", OTHER, TRUNCATED);
      await client("reader of another file", OTHER);
      await client("client without files", MEMORY);
      files[0]?.truncate(200 * KIB);
      await new Promise((resolve) => setTimeout(resolve, 50));
      expect(ends).toEqual([]);
      files[0]?.close();
      disk.open("truncated").truncate(199 * KIB); // reopening returns the same file
      await vi.waitFor(() => expect(ends.sort()).toEqual(["reader reset", "reader who has come back reset"]));
      await new Promise((resolve) => setTimeout(resolve, 50));
      expect(ends).toHaveLength(2);
    } finally {
      await worlds.end();
    }
  },
);

test.runIf(process.platform === "linux").each([1, 2, 3, 4])(
  "a complete response has the original bytes, even if the file was truncated and rewritten (seed %i)",
  async (seed) => {
    const draw = drawsFrom(seed); // draw(n) returns a number below n
    const worlds = await hostWorldFactory();
    const [BEFORE, AFTER, BYTES] = [1, 2, 6000 * KIB];
    try {
      const { network, disk } = await worlds.world({ disk: "d" });
      fs.writeFileSync(path.join(worlds.root, "d", "log"), Buffer.alloc(BYTES, BEFORE));
      const file = disk.open("log");
      const log = logOf();
      let answered = 0;
      /**
       * Ports of the clients whose whole response the kernel has accepted. They can read the buffered bytes even after
       * a reset, and checksums protect them.
       */
      const taken = new Set<number>();
      const { port } = await network.listen({ host: "127.0.0.1", port: 0 }, (connection) => {
        connection.onData(() => {
          answered++;
          streamOf(connection).send(stored(file, 0, BYTES, log), () => taken.add(connection.remote.port));
        });
      });
      let before: ReadonlySet<number> = new Set(); // snapshot of `taken` at the time of the truncation
      const readers = Array.from({ length: 6 }, async () => {
        const connection = await network.connect({ host: "127.0.0.1", port, timeoutMs: 5_000 });
        const pauseAt = draw(BYTES);
        let received = 0;
        let changed = false;
        const complete = new Promise<boolean>((resolve) => {
          const end = () => resolve(false);
          connection.onEnd(end);
          connection.onFinish(end);
          connection.onData((chunk) => {
            changed ||= chunk.includes(AFTER);
            if (received < pauseAt && received + chunk.length >= pauseAt) {
              connection.pause();
              setTimeout(() => connection.resume(), 100);
            }
            if ((received += chunk.length) === BYTES) resolve(true);
          });
        });
        connection.write([Uint8Array.of(1)]);
        return (await complete) && changed && !before.has(connection.local.port);
      });
      await vi.waitFor(() => expect(answered).toBe(readers.length));
      await new Promise((resolve) => setTimeout(resolve, draw(50)));
      before = new Set(taken);
      const to = draw(BYTES);
      file.truncate(to);
      log.cuts++;
      file.writeAt(to, [Buffer.alloc(BYTES - to, AFTER)]);
      expect(await Promise.all(readers)).toEqual(readers.map(() => false));
      expect(worlds.halts).toEqual([]);
    } finally {
      await worlds.end();
    }
  },
);

test.runIf(process.platform === "linux")(
  "an externally truncated file is reported as corrupt and closes the connection",
  async () => {
    const worlds = await hostWorldFactory();
    try {
      const { network, disk } = await worlds.world({ disk: "d" });
      const log = path.join(worlds.root, "d", "log");
      fs.writeFileSync(log, new Uint8Array(100 * KIB));
      const file = disk.open("log");
      vi.spyOn(file, "size").mockReturnValue(100 * KIB); // a log caches its file sizes
      fs.truncateSync(log, 50 * KIB);
      const faults: unknown[] = [];
      const { port } = await network.listen({ host: "127.0.0.1", port: 0 }, (connection) => {
        const parts = stored(file, 0, 100 * KIB, logOf(), (error) => faults.push(error));
        connection.onData(() => streamOf(connection).send(parts, nothing));
      });
      const client = await network.connect({ host: "127.0.0.1", port, timeoutMs: 5_000 });
      client.write([Uint8Array.of(1)]);
      await new Promise<unknown>((resolve) => (client.onEnd(resolve), client.onFinish(() => resolve(null))));
      expect(faults).toMatchObject([{ code: "corrupt-batch" }]);
    } finally {
      await worlds.end();
    }
  },
);
