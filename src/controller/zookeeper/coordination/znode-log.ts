/**
 * The active controller's decisions, committed as transactions of ZooKeeper. Each begins with a check of `/controller_epoch`, so that a controller that was replaced
 * writes nothing any more. Transactions are answered in order: decisions pipeline, each made on what the ones before it will have changed.
 */
import { Coalesced } from "../../../platform/base/coalesced.js";
import type { NodeId } from "../../../platform/base/ids.js";
import type { DecisionLog, Outcome } from "../../coordination/decision-log.js";
import type { Decision } from "../../coordination/decide/context.js";
import { ChangeLog } from "../../metadata/changes.js";
import { ClusterImage } from "../../metadata/cluster-image.js";
import { Publisher } from "../../metadata/publisher.js";
import { encodeBatch, type MetadataRecord } from "../../metadata/records.js";
import { replay } from "../../metadata/replay.js";
import type { MultiAnswer, ZooKeeper } from "../client/client.js";
import type { Change } from "../wire/messages.js";
import { CONTROLLER_EPOCH } from "./paths.js";
import { transactionsOf } from "./transactions.js";

/** The right to write: the number of the controller's turn, and the version of the node that holds it. */
export interface Fence {
  readonly epoch: number;
  readonly version: number;
}

export function fenced(fence: Fence, changes: readonly Change[]): readonly Change[] {
  return [{ kind: "check", path: CONTROLLER_EPOCH, version: fence.version }, ...changes];
}

export interface ZnodeLogHooks {
  onApplied(image: ClusterImage, changes: ChangeLog, before: ClusterImage): void;
  /** This controller's image may be wrong from here on: it was replaced, or the outcome of a write is unknown. */
  onLost(why: string): void;
}

/** What was decided at once. */
export interface WrittenBatch {
  readonly position: bigint;
  readonly records: readonly MetadataRecord[];
}

export class ZnodeLog implements DecisionLog {
  readonly publisher = new Publisher();
  /** Not known to be committed, in order. What becomes of those that are here when this controller ends, its successor reads from the nodes. */
  readonly open: WrittenBatch[] = [];
  /** Transactions and changes of nodes, for comparisons. */
  readonly written = { transactions: 0, nodes: 0 };
  image = ClusterImage.empty;
  newest: ClusterImage | null = null;
  readonly standing: { leader: NodeId | null } = { leader: null };
  #tail: Promise<unknown> = Promise.resolve();
  readonly #confirm: Coalesced<boolean>;

  constructor(
    readonly client: ZooKeeper,
    readonly fence: Fence,
    readonly batched: boolean,
    readonly hooks: ZnodeLogHooks,
  ) {
    this.#confirm = new Coalesced(async () => (await this.client.multi(fenced(fence, []))).ok);
  }

  /** @param image as it was read under this controller's epoch */
  begin(image: ClusterImage, self: NodeId): void {
    this.image = this.newest = image;
    this.standing.leader = self;
    this.publisher.restored(image);
  }

  end(): void {
    this.newest = null;
    this.standing.leader = null;
  }

  async decide<Reply>(decision: (image: ClusterImage) => Decision<Reply>): Promise<Outcome<Reply>> {
    const before = this.newest;
    if (before === null) return this.#refusal(false);
    const { records, reply } = decision(before);
    if (records.length === 0) {
      // A refusal or a read changes nothing that would show whether we still control. What was decided before is answered before.
      const stands = await this.#confirm.run();
      return stands && this.newest !== null ? { ok: true, reply, position: before.position } : this.#refusal(false);
    }
    const changes = new ChangeLog();
    const position = before.position + 1n;
    const after = replay(before, records, position, changes);
    this.newest = after;
    this.open.push({ position, records });
    const answers = this.#write(before, after, changes);
    // In the order of decisions, though several may be answered at once.
    const committed = this.#tail.then(async () => {
      if (!this.#isWritten(await answers)) return false;
      this.image = after;
      this.open.shift();
      this.publisher.applied(after, encodeBatch(records, before));
      this.hooks.onApplied(after, changes, before);
      return true;
    });
    this.#tail = committed;
    return (await committed) ? { ok: true, reply, position } : this.#refusal(true);
  }

  #write(before: ClusterImage, after: ClusterImage, changes: ChangeLog): Promise<readonly MultiAnswer[]> {
    const writing = { controllerEpoch: this.fence.epoch, batched: this.batched };
    return Promise.all(
      transactionsOf(before, after, changes, writing).map((one) => {
        this.written.transactions++;
        this.written.nodes += one.length;
        return this.client.multi(fenced(this.fence, one));
      }),
    );
  }

  #isWritten(answers: readonly MultiAnswer[]): boolean {
    if (this.newest === null) return false;
    const failure = answers.find((one) => !one.ok);
    if (failure === undefined) return true;
    this.end();
    this.hooks.onLost(reasonOf(failure));
    return false;
  }

  #refusal(unknown: boolean): { readonly ok: false; readonly leader: NodeId | null; readonly unknown: boolean } {
    return { ok: false, leader: this.standing.leader, unknown };
  }
}

function reasonOf(answer: MultiAnswer): string {
  if (answer.ok) return "";
  if (answer.error === "bad-version" && answer.at === 0) return "another controller has been elected";
  if (answer.error === "connection-loss") return "the ZooKeeper connection was lost before a write was acknowledged";
  if (answer.error === "session-expired") return "the session with ZooKeeper has expired";
  return `ZooKeeper rejected a write (${answer.error}): another program has modified the znodes`;
}
