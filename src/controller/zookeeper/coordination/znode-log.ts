/**
 * Commits the active controller's decisions as ZooKeeper transactions. Each transaction first checks
 * `/controller_epoch`, which fences a deposed controller. Transactions complete in order, so decisions are pipelined:
 * each builds on the uncommitted result of the previous ones.
 */
import { CoalescedTask } from "../../../platform/base/coalesced-task.js";
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { DecisionLog, Outcome } from "../../coordination/metadata-storage-interface.js";
import type { Decision } from "../../coordination/decide/context.js";
import { ChangeLog } from "../../metadata/change-log.js";
import { ClusterImage } from "../../metadata/image-implementation.js";
import { Publisher } from "../../metadata/stream-to-brokers.js";
import { encodeBatch, type MetadataRecord } from "../../metadata/records.js";
import { replay } from "../../metadata/replay.js";
import type { ZkMultiResult, ZooKeeper } from "../client/client.js";
import type { Change } from "../wire/messages.js";
import { CONTROLLER_EPOCH } from "./paths.js";
import { transactionsOf } from "./metadata-diff-to-transactions.js";

/** The fencing token for writes: the controller epoch, and the version of the `/controller_epoch` znode. */
export interface Fence {
  readonly epoch: number;
  readonly version: number;
}

export function fenced(fence: Fence, changes: readonly Change[]): readonly Change[] {
  return [{ kind: "check", path: CONTROLLER_EPOCH, version: fence.version }, ...changes];
}

export interface ZnodeLogHooks {
  onApplied(image: ClusterImage, changes: ChangeLog, before: ClusterImage): void;
  /** Called when this controller's image may be wrong: it was deposed, or the outcome of a write is unknown. */
  onLost(why: string): void;
}

/** The records of one decision. */
export interface WrittenBatch {
  readonly position: bigint;
  readonly records: readonly MetadataRecord[];
}

export class ZnodeLog implements DecisionLog {
  readonly publisher = new Publisher();
  /** The batches that are not known to be committed, in order. After a failover, the znodes determine their outcome. */
  readonly open: WrittenBatch[] = [];
  /** The numbers of transactions and znode writes, for comparing the coordination modes. */
  readonly written = { transactions: 0, nodes: 0 };
  image = ClusterImage.empty;
  newest: ClusterImage | null = null;
  readonly standing: { leader: NodeId | null } = { leader: null };
  #tail: Promise<unknown> = Promise.resolve();
  readonly #confirm: CoalescedTask<boolean>;

  constructor(
    readonly client: ZooKeeper,
    readonly fence: Fence,
    readonly batched: boolean,
    readonly hooks: ZnodeLogHooks,
  ) {
    this.#confirm = new CoalescedTask(async () => (await this.client.multi(fenced(fence, []))).ok);
  }

  /** @param image the metadata as loaded in this controller epoch */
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
    if (before === null) return this.#failure(false);
    const { records, reply } = decision(before);
    if (records.length === 0) {
      // A rejection or a read writes nothing, so an empty transaction confirms that this controller is still active. It
      // completes after all earlier writes.
      const stands = await this.#confirm.run();
      return stands && this.newest !== null ? { ok: true, reply, position: before.position } : this.#failure(false);
    }
    const changes = new ChangeLog();
    const position = before.position + 1n;
    const after = replay(before, records, position, changes);
    this.newest = after;
    this.open.push({ position, records });
    const responses = this.#write(before, after, changes);
    // Apply commits in decision order, even if several responses arrive together.
    const committed = this.#tail.then(async () => {
      if (!this.#isWritten(await responses)) return false;
      this.image = after;
      this.open.shift();
      this.publisher.applied(after, encodeBatch(records, before));
      this.hooks.onApplied(after, changes, before);
      return true;
    });
    this.#tail = committed;
    return (await committed) ? { ok: true, reply, position } : this.#failure(true);
  }

  #write(before: ClusterImage, after: ClusterImage, changes: ChangeLog): Promise<readonly ZkMultiResult[]> {
    const writing = { controllerEpoch: this.fence.epoch, batched: this.batched };
    return Promise.all(
      transactionsOf(before, after, changes, writing).map((one) => {
        this.written.transactions++;
        this.written.nodes += one.length;
        return this.client.multi(fenced(this.fence, one));
      }),
    );
  }

  #isWritten(responses: readonly ZkMultiResult[]): boolean {
    if (this.newest === null) return false;
    const failure = responses.find((one) => !one.ok);
    if (failure === undefined) return true;
    this.end();
    this.hooks.onLost(reasonOf(failure));
    return false;
  }

  #failure(unknown: boolean): { readonly ok: false; readonly leader: NodeId | null; readonly unknown: boolean } {
    return { ok: false, leader: this.standing.leader, unknown };
  }
}

function reasonOf(response: ZkMultiResult): string {
  if (response.ok) return "";
  if (response.error === "bad-version" && response.at === 0) return "another controller has been elected";
  if (response.error === "connection-loss") return "the ZooKeeper connection was lost before a write was acknowledged";
  if (response.error === "session-expired") return "the session with ZooKeeper has expired";
  return `ZooKeeper rejected a write (${response.error}): another program has modified the znodes`;
}
