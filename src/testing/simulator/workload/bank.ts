/**
 * A client that transfers money between accounts. Each transfer is a transaction across several partitions, so all
 * amounts always add up to 0. Occasionally it closes the books by writing to every partition, which gives consumers a
 * consistent point. Several clients may share the transactional id and fence each other. A client randomly crashes in a
 * transaction, or leaves a transaction open until it times out.
 */
import type { ClientPlan } from "../plan/plan-schema.js";
import type { Partition } from "../oracle/client-operation-types.js";
import { MetadataCache } from "./metadata-cache.js";
import type { Actor, ClientProcess } from "./client-context.js";
import { drawKeys } from "./payload.js";
import type { Draft } from "./transactional-partition-writer.js";
import { TransactionalProducer, type Work } from "./transactional-producer.js";

const RETRY_MS = 200;
const RIVAL_MS = 12_000; // after this time a fenced client takes its transactional id back
const CLOSING = 0.2;
const ABORTED = 0.15;
const CRASHES = 0.01;
const FORGETS = 0.02;

export class Bank implements Actor {
  readonly #view: MetadataCache;
  readonly #producer: TransactionalProducer;
  #begun = false;
  #isOver = false;

  constructor(
    readonly body: ClientProcess,
    readonly plan: ClientPlan<"bank">,
  ) {
    this.#view = new MetadataCache(body, [plan.topic, ...(plan.table === undefined ? [] : [plan.table.topic])]);
    this.#producer = new TransactionalProducer(body, this.#view, plan.name, plan);
  }

  async run(): Promise<void> {
    const { world, draws, context } = this.body;
    await this.#view.learn();
    const isFirst = this.body.client.endsWith("-1");
    if (!isFirst) await world.clock.sleep(draws.around(RIVAL_MS));
    while (!context.stopping) {
      this.#begun = true;
      const isReady = this.#producer.isReady || (await this.#identify());
      if (isReady && !context.stopping) await this.#transfer();
      this.#begun = false;
      await world.clock.sleep(isReady ? draws.around(this.plan.everyMs, this.plan.everyMs * 10) : RETRY_MS);
    }
    // The last transaction is left open, so that the coordinator has to abort it.
    this.#begun = true;
    if (this.#producer.isReady) await this.#producer.perform({ ...this.#draw(), end: "never" });
    this.#begun = false;
    this.#isOver = true;
  }

  async #identify(): Promise<boolean> {
    const result = await this.#producer.identify();
    if (result === "fenced") await this.#giveWay();
    return result === "NONE";
  }

  async #transfer(): Promise<void> {
    const { draws, context, world } = this.body;
    if (context.mayDisrupt && draws.chance(CRASHES))
      world.clock.after(draws.between(0, this.plan.everyMs), () => this.body.crash());
    const transaction = await this.#producer.perform(this.#draw());
    if (transaction?.outcome === "fail" && transaction.why.endsWith("FENCED")) await this.#giveWay();
  }

  #giveWay(): Promise<void> {
    this.#begun = false;
    return this.body.world.clock.sleep(this.body.draws.around(RIVAL_MS));
  }

  #draw(): Work {
    const { draws, context } = this.body;
    const partitions = this.#view.partitions(this.plan.topic);
    const ends = { thinkMs: draws.around(this.plan.everyMs / 4), offsets: null };
    if (draws.chance(CLOSING))
      return { ...ends, rounds: [partitions.map((one) => this.#draft(one, 0, true))], end: "commit" };
    const rounds = Array.from({ length: draws.pick([1, 1, 2, 4]) }, () => {
      const [from, to] = draws.shuffled(partitions);
      const amount = 1 + draws.below(100);
      const transfer = [from, to].flatMap((one, i) =>
        one === undefined ? [] : [this.#draft(one, i === 0 ? -amount : amount)],
      );
      return [...transfer, ...this.#balances()];
    });
    const forgets = context.mayDisrupt && draws.chance(FORGETS);
    return { ...ends, rounds, end: forgets ? "never" : draws.chance(ABORTED) ? "abort" : "commit" };
  }

  /** Returns the keyed records that a transfer also writes to the compacted topic, if the plan has one. */
  #balances(): readonly Draft[] {
    const { draws } = this.body;
    const { table } = this.plan;
    if (table === undefined) return [];
    const count = 1 + draws.below(3);
    const partition = draws.pick(this.#view.partitions(table.topic));
    return [{ partition, count, bytes: 40, keys: drawKeys(draws, count, table) }];
  }

  #draft(partition: Partition, amount: number, closes = false): Draft {
    return { partition, amount, closes, count: 1 + this.body.draws.below(3), bytes: 40 };
  }

  died(): void {
    this.#producer.died();
  }

  get pending(): string | null {
    const hasLast = this.body.context.stopping && !this.#isOver && this.#producer.isReady;
    return this.#begun || hasLast ? "a transaction" : null;
  }
}
