/** The part of raw-client.mjs that typed benchmarks use. */
import type { Socket } from "node:net";
import type { Message } from "../../../src/protocol/wire/message.js";

export class Link {
  static to(address: string): Promise<Link>;
  readonly socket: Socket;
  ask<Q, QIn, R, RIn>(request: Message<Q, QIn>, response: Message<R, RIn>, version: number, value: QIn): Promise<R>;
}
