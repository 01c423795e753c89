/** A TCP proxy on loopback that injects faults into selected chunks. */
import { once } from "node:events";
import * as net from "node:net";
import { setTimeout as sleep } from "node:timers/promises";

export type Direction = "up" | "down";
/** stall: stops forwarding, but keeps the connection open. slow: forwards at most 64 KiB per 20 ms. */
export type Harm = "cut" | "stall" | "flip" | "slow";
export type Rule = (direction: Direction, chunk: Buffer) => Harm | null;

/** Injects a fault after every `bytes` bytes in one direction, at most `times` times. */
export function every(bytes: number, which: Direction, harm: Harm, times = 1): Rule {
  let passed = 0;
  return (direction, chunk) => {
    if (direction !== which || times === 0 || (passed += chunk.length) < bytes) return null;
    passed = 0;
    times--;
    return harm;
  };
}

export class Proxy {
  rule: Rule = () => null;
  harmed = 0;
  readonly bytes = { up: 0, down: 0 };
  readonly #sockets = new Set<net.Socket>();
  readonly #server = net.createServer();

  /** @returns its URL */
  async start(port: number): Promise<string> {
    this.#server.on("connection", (client) => {
      const server = net.connect(port, "127.0.0.1");
      for (const socket of [client, server]) this.#sockets.add(socket.on("error", () => undefined));
      this.#pass("up", client, server).catch(() => server.destroy());
      this.#pass("down", server, client).catch(() => client.destroy());
    });
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
    return `http://127.0.0.1:${(this.#server.address() as net.AddressInfo).port}`;
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  async #pass(direction: Direction, from: net.Socket, to: net.Socket): Promise<void> {
    for await (const chunk of from as AsyncIterable<Buffer>) {
      const harm = this.rule(direction, chunk);
      if (harm !== null) this.harmed++;
      if (harm === "stall") await once(to, "close");
      if (harm === "stall" || harm === "cut") throw new Error(harm);
      if (harm === "flip") chunk.writeUInt8(chunk.readUInt8(chunk.length - 1) ^ 1, chunk.length - 1);
      if (harm === "slow") await sleep(20);
      this.bytes[direction] += chunk.length;
      await new Promise((written) => to.write(chunk, written));
    }
    to.end();
  }
}
