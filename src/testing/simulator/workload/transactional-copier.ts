/**
 * A consume-transform-produce client, which commits copied records and consumed offsets in one transaction. Each member
 * has its own partitions and transactional id. After any failure, it resumes from the committed offsets. It keeps
 * running at the end of the run, until all records are copied.
 */
import { getOrInsert } from "../map-helpers.js";
import type { Poll, Source } from "../oracle/client-operation-history.js";
import type { Partition } from "../oracle/client-operation-types.js";
import type { ClientPlan } from "../plan/plan-schema.js";
import { MetadataCache } from "./metadata-cache.js";
import type { Actor, ClientProcess } from "./client-context.js";
import { CoordinatorClient } from "./coordinator-client.js";
import { Fetcher } from "./fetcher.js";
import type { Draft } from "./transactional-partition-writer.js";
import { TransactionalProducer, type Work } from "./transactional-producer.js";

const RETRY_MS = 200;
const ABORTED = 0.1;
const CRASHES = 0.01;
const FORGETS = 0.01;
const RECORDS_MAX = 200; // per transaction
const BACKLOG_MAX = 20 * RECORDS_MAX;

export class TransactionalCopier implements Actor {
  readonly #view: MetadataCache;
  readonly #producer: TransactionalProducer;
  readonly #group: CoordinatorClient;
  #fetcher: Fetcher | null = null;
  /** The fetched records that are not copied yet, in order. */
  #polls: Poll[] = [];

  constructor(
    readonly body: ClientProcess,
    readonly plan: ClientPlan<"copy">,
  ) {
    this.#view = new MetadataCache(body, [plan.from, plan.to]);
    this.#producer = new TransactionalProducer(body, this.#view, body.client, plan);
    this.#group = new CoordinatorClient(body, this.#view, plan.group);
  }

  async run(): Promise<void> {
    const { world, draws } = this.body;
    await this.#view.learn();
    for (;;) {
      if ((this.#producer.isReady && this.#fetcher !== null) || (await this.#begin())) await this.#copy();
      else await world.clock.sleep(draws.between(RETRY_MS / 2, RETRY_MS));
      if (!this.#isInHaste) await world.clock.sleep(draws.around(this.plan.everyMs, this.plan.everyMs * 10));
    }
  }

  /**
   * Whether to skip pauses. The time limit of the final read tests the cluster, so the copier's own pauses must not
   * consume it.
   */
  get #isInHaste(): boolean {
    const backlog = this.#polls.reduce((records, { offsets }) => records + offsets.length, 0);
    return this.body.context.stopping && backlog > BACKLOG_MAX;
  }

  get #mine(): readonly Partition[] {
    const number = Number(this.body.client.slice(this.body.client.lastIndexOf("-") + 1));
    return this.#view.partitions(this.plan.from).filter(({ index }) => index % this.plan.members === number - 1);
  }

  /** Obtains a new producer epoch, which ends any open transaction, and only then fetches the committed offsets. */
  async #begin(): Promise<boolean> {
    this.#fetcher?.stop();
    this.#fetcher = null;
    this.#polls = [];
    if ((await this.#producer.identify()) !== "NONE") return false;
    const fetcher = new Fetcher(this.body, this.#view, {
      maxWaitMs: 250,
      maxBytes: 50_000,
      pauseMs: 200,
      rack: this.plan.rack,
      readCommitted: true,
      onPoll: (poll) => {
        if (poll.last >= poll.position && this.#fetcher === fetcher) this.#polls.push(poll);
      },
    });
    if (!(await this.#group.resume(fetcher, this.#mine))) return false;
    this.#fetcher = fetcher;
    this.body.world.own(fetcher.run(), "reading what is to be copied");
    return true;
  }

  async #copy(): Promise<void> {
    const { context, draws, world } = this.body;
    const polls = this.#take();
    if (polls.length === 0) return;
    if (context.mayDisrupt && draws.chance(CRASHES))
      world.clock.after(draws.between(0, this.plan.everyMs), () => this.body.crash());
    const transaction = await this.#producer.perform(this.#work(polls));
    if (transaction?.asked === "commit" && transaction.outcome === "ok") return;
    this.#fetcher?.stop();
    this.#fetcher = null;
  }

  #take(): readonly Poll[] {
    let records = 0;
    let count = 0;
    while (count < this.#polls.length && (records += this.#polls[count]?.offsets.length ?? 0) <= RECORDS_MAX) count++;
    return this.#polls.splice(0, Math.max(1, count));
  }

  #work(polls: readonly Poll[]): Work {
    const { context, draws } = this.body;
    const outputs = this.#view.partitions(this.plan.to);
    const read = new Map<Partition, number>();
    const copies = new Map<Partition, Source[]>();
    for (const { partition, offsets, values, last, committed } of polls) {
      read.set(partition, last + 1);
      const output = outputs[partition.index % outputs.length];
      if (output === undefined) continue;
      const sources = getOrInsert(copies, output, () => []);
      for (const [i, offset] of offsets.entries())
        if ((values[i] ?? -1) >= 0 && committed?.hidden.includes(offset) !== true) sources.push({ partition, offset });
    }
    const drafts = [...copies].flatMap(([partition, sources]): Draft[] =>
      sources.length === 0 ? [] : [{ partition, sources, count: sources.length, bytes: 16 }],
    );
    const forgets = context.mayDisrupt && draws.chance(FORGETS);
    const aborts = !context.stopping && draws.chance(ABORTED);
    return {
      rounds: [drafts],
      thinkMs: 0,
      offsets: { group: this.#group, read },
      end: forgets ? "never" : aborts ? "abort" : "commit",
    };
  }

  died(): void {
    this.#fetcher?.stop();
    this.#producer.died();
  }
}
