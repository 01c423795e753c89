/** Records that the kernel sends from their files arrive as if they had been read and written. */
import * as fs from "node:fs";
import * as path from "node:path";
import { expect, test, vi } from "vitest";
import { canSendFiles } from "../../../src/platform/host/network/kernel-send.js";
import type { Connection } from "../../../src/platform/world/network.js";
import { drawsFrom } from "../../broker/log/world.js";
import { hostMaking } from "./making.js";

const KIB = 1024;

test("the system's call is there on Linux, or records would be copied", () => {
  expect(canSendFiles()).toBe(process.platform === "linux");
});

test.runIf(process.platform === "linux").each([1, 2, 3, 4, 5, 6])(
  "bytes of files and others arrive in their order, however slowly they are read (seed %i)",
  async (seed) => {
    const draw = drawsFrom(seed); // below its argument
    const making = await hostMaking();
    try {
      const { network, disk } = await making.world({ disk: "d" });
      const content = Buffer.from(Array.from({ length: 6000 * KIB }, () => 0)).map((_, i) => (i * 31 + (i >> 8)) & 255);
      fs.writeFileSync(path.join(making.root, "d", "log"), content);
      const file = disk.open("log");
      const sent: Uint8Array[] = [];
      let lent = 0;
      const send = (connection: Connection): void => {
        expect(connection.sendsFiles).toBe(true);
        for (let i = 0; i < 12; i++) {
          const parts: Uint8Array[] = [];
          const ends: (() => void)[] = [];
          for (let k = draw(5); k >= 0; k--) {
            const isOfFile = draw(3) > 0;
            const bytes = 1 + draw(isOfFile ? 2000 * KIB : 100);
            const from = draw(content.length - bytes);
            const part = isOfFile ? new Uint8Array(bytes) : Uint8Array.from(content.subarray(from, from + bytes));
            if (isOfFile) ends.push(file.lend?.(from, part) ?? (() => undefined));
            parts.push(part);
            sent.push(content.subarray(from, from + bytes));
          }
          lent++;
          connection.write(parts, () => {
            lent--;
            ends.forEach((end) => end());
          });
        }
        connection.finish();
        setTimeout(() => file.close(), draw(30)); // who was lent its bytes gets them all the same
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
      await making.end();
    }
  },
);

test.runIf(process.platform === "linux")("nobody gets what was meant for a client that has gone", async () => {
  const draw = drawsFrom(7);
  const making = await hostMaking();
  try {
    const { network, disk } = await making.world({ disk: "d" });
    const files = Array.from({ length: 8 }, (_, i) => {
      fs.writeFileSync(path.join(making.root, "d", `${i}`), Buffer.alloc(3000 * KIB, i));
      return disk.open(`${i}`);
    });
    const { port } = await network.listen({ host: "127.0.0.1", port: 0 }, (connection) => {
      connection.onData(([which = 0]) => {
        for (let i = 0; i < 4; i++) {
          const part = new Uint8Array(3000 * KIB);
          const end = files[which]?.lend?.(0, part);
          connection.write([part], () => end?.());
        }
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
    await making.end();
  }
});

test.runIf(process.platform === "linux")("what a client takes after a pause is read by other threads", async () => {
  const making = await hostMaking();
  try {
    const { network, disk } = await making.world({ disk: "d" });
    fs.writeFileSync(path.join(making.root, "d", "log"), Buffer.alloc(20_000 * KIB, 5));
    const file = disk.open("log");
    const reads = vi.spyOn(file, "read");
    const { port } = await network.listen({ host: "127.0.0.1", port: 0 }, (connection) => {
      connection.onData(() => {
        const part = new Uint8Array(20_000 * KIB);
        const end = file.lend?.(0, part);
        connection.write([part], () => end?.());
        connection.finish();
      });
    });
    const client = await network.connect({ host: "127.0.0.1", port, timeoutMs: 5_000 });
    let received = 0;
    await new Promise<void>((resolve) => {
      client.onData((chunk) => {
        if (received === 0) {
          client.pause();
          setTimeout(() => client.resume(), 1_200);
        }
        received += chunk.filter((byte) => byte === 5).length;
      });
      client.onFinish(resolve);
      client.write([Uint8Array.of(1)]);
    });
    expect([received, reads.mock.calls.length]).toEqual([20_000 * KIB, 1]);
  } finally {
    await making.end();
  }
});

test.runIf(process.platform === "linux")(
  "a truncated file ends the connections that are being sent what it loses, and no others",
  async () => {
    const making = await hostMaking();
    try {
      const { network, disk } = await making.world({ disk: "d" });
      const files = ["truncated", "other"].map((name) => {
        fs.writeFileSync(path.join(making.root, "d", name), new Uint8Array(400 * KIB));
        return disk.open(name);
      });
      const { port } = await network.listen({ host: "127.0.0.1", port: 0 }, (connection) => {
        connection.onData(([which = 0]) => {
          const part = new Uint8Array(200 * KIB);
          const end = files[which]?.lend?.(0, part);
          connection.write([part], () => end?.());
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
      disk.open("truncated").truncate(199 * KIB); // it is the same file when it is opened again
      await vi.waitFor(() => expect(ends.sort()).toEqual(["reader reset", "reader who has come back reset"]));
      await new Promise((resolve) => setTimeout(resolve, 50));
      expect(ends).toHaveLength(2);
    } finally {
      await making.end();
    }
  },
);

test.runIf(process.platform === "linux").each([1, 2, 3, 4])(
  "a response that is complete holds what the file held, though it was truncated and written again meanwhile (seed %i)",
  async (seed) => {
    const draw = drawsFrom(seed); // below its argument
    const making = await hostMaking();
    const [BEFORE, AFTER, BYTES] = [1, 2, 6000 * KIB];
    try {
      const { network, disk } = await making.world({ disk: "d" });
      fs.writeFileSync(path.join(making.root, "d", "log"), Buffer.alloc(BYTES, BEFORE));
      const file = disk.open("log");
      let answered = 0;
      /** Clients by their port whose whole response the kernel has taken: what waits in its buffers they read even after a reset, and checksums protect them. */
      const taken = new Set<number>();
      const { port } = await network.listen({ host: "127.0.0.1", port: 0 }, (connection) => {
        connection.onData(() => {
          answered++;
          for (let at = 0; at < BYTES; at += 1000 * KIB) {
            const part = new Uint8Array(1000 * KIB);
            const end = file.lend?.(at, part);
            connection.write([part], () => {
              end?.();
              if (at + 1000 * KIB >= BYTES) taken.add(connection.remote.port);
            });
          }
        });
      });
      let before: ReadonlySet<number> = new Set(); // the truncation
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
      file.writeAt(to, [Buffer.alloc(BYTES - to, AFTER)]);
      expect(await Promise.all(readers)).toEqual(readers.map(() => false));
      expect(making.halts).toEqual([]);
    } finally {
      await making.end();
    }
  },
);

test.runIf(process.platform === "linux")("a file that can no longer be read halts the node", async () => {
  const making = await hostMaking();
  try {
    const { network, disk } = await making.world({ disk: "d" });
    const log = path.join(making.root, "d", "log");
    fs.writeFileSync(log, new Uint8Array(100 * KIB));
    const file = disk.open("log");
    const { port } = await network.listen({ host: "127.0.0.1", port: 0 }, (connection) => {
      connection.onData(() => {
        const part = new Uint8Array(100 * KIB);
        file.lend?.(0, part);
        fs.truncateSync(log, 50 * KIB); // by somebody else
        connection.write([part]);
      });
    });
    (await network.connect({ host: "127.0.0.1", port, timeoutMs: 5_000 })).write([Uint8Array.of(1)]);
    await vi.waitFor(() => expect(making.halts.map(({ reason }) => reason)).toEqual(["a log could not be read"]));
  } finally {
    await making.end();
  }
});

test.runIf(process.platform === "linux")(
  "what is written last, once there is room, leaves before the end",
  async () => {
    const making = await hostMaking();
    try {
      const { network, disk } = await making.world({ disk: "d" });
      fs.writeFileSync(path.join(making.root, "d", "log"), new Uint8Array(20_000 * KIB));
      const file = disk.open("log");
      const { port } = await network.listen({ host: "127.0.0.1", port: 0 }, (connection) => {
        connection.onData(() => {
          const part = new Uint8Array(20_000 * KIB);
          const end = file.lend?.(0, part);
          connection.write([part], () => end?.());
        });
        connection.onDrain(() => {
          connection.write([Uint8Array.of(7)]);
          connection.finish();
        });
      });
      const client = await network.connect({ host: "127.0.0.1", port, timeoutMs: 5_000 });
      let [received, last] = [0, 0];
      await new Promise<void>((resolve) => {
        client.onData((chunk) => {
          received += chunk.length;
          last = chunk.at(-1) ?? last;
        });
        client.onFinish(resolve);
        client.onEnd(() => resolve());
        client.write([Uint8Array.of(1)]);
      });
      expect([received, last]).toEqual([20_000 * KIB + 1, 7]);
    } finally {
      await making.end();
    }
  },
);

test("bytes that a file does not have are not lent", async () => {
  const making = await hostMaking();
  try {
    const { disk } = await making.world({ disk: "d" });
    const file = disk.open("log", { create: true });
    file.writeAt(0, [new Uint8Array(10)]);
    expect([file.lend?.(0, new Uint8Array(11)), typeof file.lend?.(0, new Uint8Array(10))]).toEqual([null, "function"]);
  } finally {
    await making.end();
  }
});
