import { describe, expect, test } from "vitest";
import type { RpcAddress, RpcEnd, RpcStream } from "../../../src/platform/world/rpc.js";
import type { World } from "../../../src/platform/world/world.js";
import { Halted } from "../../../src/platform/world/halt-guard.js";
import { later, until } from "./world-factory.js";

/** Two Worlds: the server listens at `address`, and the client opens streams to it. */
export interface RpcWorlds {
  readonly server: World;
  readonly client: World;
  readonly address: RpcAddress;
  /** The client's host as the server sees it. The default is the host of `address`. */
  readonly clientHost?: string;
  /** An address without a listener, or null if the transport has no such address. */
  readonly nobody: RpcAddress | null;
  run<T>(work: () => Promise<T>): Promise<T>;
  end(): Promise<void>;
}

const METHOD = "kontiki.test.v1.Test/Exchange";

class Ear {
  readonly heard: Uint8Array[] = [];
  readonly end = later<RpcEnd>();
  ends = 0;
  afterEnd = 0;

  constructor(readonly stream: RpcStream) {
    stream.onMessage((message) => {
      if (this.ends > 0) this.afterEnd++;
      this.heard.push(message);
    });
    stream.onEnd((end) => {
      this.ends++;
      this.end.resolve(end);
    });
  }

  get lines(): string[] {
    return this.heard.map((message) => new TextDecoder().decode(message));
  }
}

const bytes = (text: string) => new TextEncoder().encode(text);

function serving(worlds: RpcWorlds, method = METHOD): Promise<Ear> {
  const accepted = later<Ear>();
  worlds.server.rpc.serve(method, (stream) => accepted.resolve(new Ear(stream)));
  return accepted.promise;
}

async function pairOf(worlds: RpcWorlds): Promise<{ readonly near: Ear; readonly far: Ear }> {
  const accepted = serving(worlds);
  const near = await reached(worlds, METHOD, accepted);
  const far = await accepted;
  await until(worlds.client, () => far.heard.length === 1);
  return { near, far };
}

/**
 * Retries until a stream reaches the server. A method that another thread serves becomes known after a short delay, and
 * is unreachable until then.
 */
async function reached(worlds: RpcWorlds, method: string, accepted: Promise<unknown>): Promise<Ear> {
  for (let tries = 0; tries < 1_000; tries++) {
    const near = new Ear(worlds.client.rpc.open(worlds.address, method));
    near.stream.send(bytes("hello"));
    if ((await Promise.race([accepted, near.end.promise])) !== "unreachable") return near;
    await worlds.client.clock.sleep(1);
  }
  throw new Error(`nobody serves ${method}`);
}

export function describeRpc(name: string, make: () => Promise<RpcWorlds>): void {
  const within = async (work: (worlds: RpcWorlds) => Promise<void>) => {
    const worlds = await make();
    try {
      await worlds.run(() => work(worlds));
    } finally {
      await worlds.end();
    }
  };

  describe(`Rpc: ${name}`, () => {
    test("messages keep their boundaries and order in both directions, including empty and large ones", () =>
      within(async (worlds) => {
        const { near, far } = await pairOf(worlds);
        const large = new Uint8Array(3_000_000).map((_, i) => i % 251);
        for (let i = 0; i < 500; i++) near.stream.send(bytes(`there ${i}`));
        near.stream.send(new Uint8Array(0));
        near.stream.send(large);
        for (let i = 0; i < 500; i++) far.stream.send(bytes(`back ${i}`));
        await until(worlds.client, () => far.heard.length === 503 && near.heard.length === 500);
        expect(far.lines.slice(1, 501)).toEqual(Array.from({ length: 500 }, (_, i) => `there ${i}`));
        expect(far.heard[501]?.length).toBe(0);
        expect(Buffer.from(far.heard[502] ?? []).equals(large)).toBe(true);
        expect(near.lines).toEqual(Array.from({ length: 500 }, (_, i) => `back ${i}`));
      }));

    test("each side knows the other's address", () =>
      within(async (worlds) => {
        const { near, far } = await pairOf(worlds);
        expect(near.stream.remote).toEqual(worlds.address);
        expect(far.stream.remote.host).toBe(worlds.clientHost ?? worlds.address.host);
      }));

    test("streams of several methods and several streams of one method do not mix", () =>
      within(async (worlds) => {
        const { server, client } = worlds;
        for (const method of ["a.A/X", "b.B/Y"]) {
          const served = later();
          server.rpc.serve(method, (stream) => {
            served.resolve();
            stream.onMessage((message) => stream.send(bytes(`${method} ${new TextDecoder().decode(message)}`)));
          });
          (await reached(worlds, method, served.promise)).stream.close();
        }
        const streams = Array.from(
          { length: 10 },
          (_, i) => new Ear(client.rpc.open(worlds.address, i % 2 === 0 ? "a.A/X" : "b.B/Y")),
        );
        streams.forEach((ear, i) => ear.stream.send(bytes(String(i))));
        await until(client, () => streams.every((ear) => ear.heard.length === 1));
        expect(streams.map((ear) => ear.lines[0])).toEqual(
          streams.map((_, i) => (i % 2 === 0 ? `a.A/X ${i}` : `b.B/Y ${i}`)),
        );
      }));

    test("the receiver owns its copy of a message, and the sender's buffer stays usable", () =>
      within(async (worlds) => {
        const { near, far } = await pairOf(worlds);
        const message = bytes("shared?");
        near.stream.send(message);
        near.stream.send(message.subarray(0, 6));
        await until(worlds.client, () => far.heard.length === 3);
        far.heard[1]?.fill(0);
        expect(new TextDecoder().decode(message)).toBe("shared?");
        expect(far.lines[2]).toBe("shared");
      }));

    for (const who of ["opener", "server"] as const) {
      test(`close by the ${who} delivers what was queued, then both sides see "closed" once`, () =>
        within(async (worlds) => {
          const { near, far } = await pairOf(worlds);
          const [closer, other] = who === "opener" ? [near, far] : [far, near];
          const before = other.heard.length;
          for (let i = 0; i < 200; i++) closer.stream.send(new Uint8Array(5000).fill(i));
          closer.stream.close();
          closer.stream.close();
          closer.stream.send(bytes("too late"));
          expect(closer.ends).toBe(0); // The end is never reported synchronously.
          expect(await other.end.promise).toBe("closed");
          expect(await closer.end.promise).toBe("closed");
          expect(other.heard.length - before).toBe(200);
          other.stream.send(bytes("into nothing"));
          other.stream.close();
          await worlds.client.clock.sleep(20);
          expect([closer.ends, other.ends, closer.afterEnd, other.afterEnd]).toEqual([1, 1, 0, 0]);
        }));
    }

    test("a sender that is faster than the transport gets backpressure, and drain lets it resume", () =>
      within(async (worlds) => {
        const { near, far } = await pairOf(worlds);
        let drained = 0;
        near.stream.onDrain(() => drained++);
        const message = new Uint8Array(200_000);
        let sent = 0;
        while (sent < 1000) {
          sent++;
          if (!near.stream.send(message)) break;
        }
        expect(sent).toBeLessThan(1000);
        expect(near.stream.queuedBytes()).toBeGreaterThan(0);
        await until(worlds.client, () => far.heard.length === sent + 1 && near.stream.queuedBytes() === 0);
        expect(drained).toBe(1);
      }));

    test("a method that is not served there ends as unreachable, and can be opened once it is", () =>
      within(async (worlds) => {
        const early = new Ear(worlds.client.rpc.open(worlds.address, METHOD));
        early.stream.send(bytes("anybody?"));
        expect(early.ends).toBe(0); // The end is reported asynchronously, so that callbacks can be registered first.
        expect(await early.end.promise).toBe("unreachable");
        await pairOf(worlds);
      }));

    test("every attempt to reach an address without a listener is refused immediately", () =>
      within(async (worlds) => {
        if (worlds.nobody === null) return;
        for (let i = 0; i < 3; i++) {
          const ear = new Ear(worlds.client.rpc.open(worlds.nobody, METHOD));
          ear.stream.send(bytes("x"));
          expect(await ear.end.promise).toBe("refused");
          expect(ear.heard).toEqual([]);
        }
      }));

    for (const who of ["server", "client"] as const) {
      test(`when the ${who} halts, the other side sees a reset and the halted side sees nothing more`, () =>
        within(async (worlds) => {
          const { near, far } = await pairOf(worlds);
          const [dead, living] = who === "server" ? [far, near] : [near, far];
          const [deadWorld, livingWorld] =
            who === "server" ? [worlds.server, worlds.client] : [worlds.client, worlds.server];
          const heard = dead.heard.length;
          living.stream.send(bytes("on its way"));
          deadWorld.halt("test");
          expect(await living.end.promise).toBe("reset");
          await livingWorld.clock.sleep(10);
          expect([dead.ends, dead.heard.length, living.ends]).toEqual([0, heard, 1]);
          expect(() => dead.stream.send(bytes("x"))).toThrow(Halted);
          expect(() => dead.stream.close()).toThrow(Halted);
          expect(() => deadWorld.rpc.open(worlds.address, METHOD)).toThrow(Halted);
          expect(() => deadWorld.rpc.serve("x.X/Y", () => undefined)).toThrow(Halted);
          if (who === "server") {
            const again = new Ear(worlds.client.rpc.open(worlds.address, METHOD));
            expect(["unreachable", "refused", "reset"]).toContain(await again.end.promise);
          }
        }));
    }
  });
}
