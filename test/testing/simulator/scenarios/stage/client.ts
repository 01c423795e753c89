/**
 * A cluster client that sends each request to the broker that the scenario names. Its requests stay in flight while
 * other steps run.
 */
import { errorName, type ErrorName } from "../../../../../src/protocol/wire/errors.js";
import type { Message } from "../../../../../src/protocol/wire/message.js";
import { BROKER_PORT } from "../../../../../src/testing/simulator/cluster/node.js";
import { type RequestResult, BrokerLink } from "../../../../../src/testing/simulator/workload/broker-link.js";
import type { World } from "../../../../../src/platform/world/world.js";
import type { Stage } from "./stage.js";

export const CLIENT = "client";

/** An operation in progress. Both fields are null until it completes. */
export interface Pending<T> {
  result: { readonly value: T } | null;
  failure: { readonly error: unknown } | null;
}

const ASK_MS = 15_000;
const RETRY_MS = 50;

/**
 * One connection to each broker. A broker handles a connection's requests in order, so a request that may block needs
 * its own Line.
 */
export class Line {
  readonly #links = new Map<number, Promise<BrokerLink | string>>();

  constructor(
    readonly stage: Stage,
    readonly world: World,
  ) {}

  async ask<Q, QIn, R, RIn>(
    node: number,
    request: Message<Q, QIn>,
    response: Message<R, RIn>,
    version: number,
    value: QIn,
    timeoutMs = ASK_MS,
  ): Promise<RequestResult<R>> {
    const link = await this.#link(node);
    return typeof link === "string"
      ? { ok: false, sent: false, why: link }
      : link.ask(request, response, version, value, timeoutMs);
  }

  async #link(node: number): Promise<BrokerLink | string> {
    const known = await this.#links.get(node);
    if (known instanceof BrokerLink && known.isOpen) return known;
    const { name } = this.stage.cluster.node(node).machine;
    const opening = BrokerLink.open(this.world, {
      host: name,
      port: BROKER_PORT,
      clientId: "scenario",
      timeoutMs: ASK_MS,
      broker: () => name,
    });
    this.#links.set(node, opening);
    return opening;
  }
}

export class Client extends Line {
  constructor(stage: Stage) {
    super(stage, stage.sim.machine(CLIENT).start({ name: CLIENT }).world({ role: CLIENT }));
  }

  newLine(): Line {
    return new Line(this.stage, this.world);
  }

  readonly begin = <T>(what: string, work: () => Promise<T>): Pending<T> => {
    const pending: Pending<T> = { result: null, failure: null };
    const settled = () =>
      work().then(
        (value) => void (pending.result = { value }),
        (error: unknown) => void (pending.failure = { error }),
      );
    this.world.clock.soon(() => this.world.own(settled(), what));
    return pending;
  };

  readonly end = async <T>(what: string, pending: Pending<T>): Promise<T> => {
    await this.stage.until(what, () => pending.result !== null || pending.failure !== null);
    if (pending.result === null) throw pending.failure?.error;
    return pending.result.value;
  };

  /** Retries until `attempt` returns a non-null value. */
  async insist<T>(attempt: () => Promise<T | null>): Promise<T> {
    for (;;) {
      const found = await attempt();
      if (found !== null) return found;
      await this.world.clock.sleep(RETRY_MS);
    }
  }
}

/** The response's error code, or the reason why no response arrived. */
export function errorOf<R>(answer: RequestResult<R>, code: (body: R) => number | undefined): ErrorName | string {
  if (!answer.ok) return answer.why;
  const found = code(answer.body);
  return found === undefined ? "no answer for it" : errorName(found);
}
