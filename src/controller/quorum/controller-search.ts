/** How a broker finds the active controller: which one it dials next, and why it has found none yet, in a sentence. */
import type { NodeId } from "../../platform/base/ids.js";
import { missingNodesText, type MissingNode } from "../../platform/world/missing-nodes.js";
import type { RpcEnd } from "../../platform/world/rpc.js";
import { QUORUM_PREFIX, WAITING_FOR } from "../../platform/base/wire-phrases.js";
import type { ControllerAddress, ResponseOf } from "../coordination/wire.js";

export class ControllerSearch {
  #turn: number;
  #hint: NodeId | null = null;
  /** A leader that is not in the settings: another controller has sent its address. */
  #joined: ControllerAddress | null = null;
  /** A controller that gave no answer is not gone back to before then: it may be frozen while the others have another one. */
  #shunned: { readonly id: NodeId; readonly untilMs: number; readonly unlessNamed: boolean } | null = null;
  /** Why a controller did not register this broker: there is no leader, or it refuses the broker. */
  #rejection: { readonly by: NodeId; readonly what: "leaderless" | "refused"; readonly why: string } | null = null;
  readonly #silent = new Map<NodeId, MissingNode>();
  #controllers: readonly ControllerAddress[];

  /** @param settings the controllers that this node was started with */
  constructor(
    readonly settings: readonly ControllerAddress[],
    self: NodeId,
  ) {
    this.#controllers = settings;
    this.#turn = Math.max(
      0,
      settings.findIndex((one) => one.id === self),
    ); // the controller of the same node is up by now, and knows the leader
  }

  /** All controllers that may know the leader, voters first. */
  get controllers(): readonly ControllerAddress[] {
    return this.#controllers;
  }

  /** Voters change while the settings of brokers stay. An address in the settings wins over one that was learned. */
  learn(voters: readonly ControllerAddress[] | undefined): void {
    if (!Array.isArray(voters) || voters.length === 0) return;
    const votes = (one: ControllerAddress) => voters.some((voter) => voter.id === one.id);
    const isNew = (voter: ControllerAddress) => !this.settings.some((one) => one.id === voter.id);
    this.#controllers = [
      ...this.settings.filter(votes),
      ...voters.filter(isNew),
      ...this.settings.filter((one) => !votes(one)),
    ];
  }

  /** The controller that another one has named as active, else the next in turn. */
  next(nowMs: number): ControllerAddress | undefined {
    const { controllers } = this;
    const shunned = this.#shunned !== null && nowMs < this.#shunned.untilMs ? this.#shunned.id : null;
    const hinted = [...controllers, ...(this.#joined === null ? [] : [this.#joined])].find(
      (one) => one.id === this.#hint && one.id !== shunned,
    );
    this.#hint = null;
    if (hinted !== undefined) return hinted;
    const next = controllers[this.#turn++ % controllers.length];
    return next?.id === shunned ? controllers[this.#turn++ % controllers.length] : next;
  }

  /** Whether another one has named the active controller, which is then asked without a backoff. */
  get isSent(): boolean {
    return this.#hint !== null && this.#hint !== this.#shunned?.id;
  }

  /** The next one to ask is this one again. */
  back(id: NodeId | null): void {
    this.#hint = id;
  }

  /** @param unlessNamed it is dialled again as soon as a voter names it as the leader */
  shun(id: NodeId, untilMs: number, unlessNamed = false): void {
    this.#shunned = { id, untilMs, unlessNamed };
  }

  /** The answer to a registration. */
  notActive(by: NodeId, reply: ResponseOf<"not-active">): void {
    this.#silent.delete(by);
    this.learn(reply.controllers);
    if (reply.awaits !== undefined) this.#rejection = { by, what: "leaderless", why: reply.awaits };
    else if (this.#rejection?.by !== reply.leader) this.#rejection = null;
    if (reply.leader !== by) this.sentTo(reply);
  }

  sentTo({ leader, at, controllers }: ResponseOf<"not-active">): void {
    this.learn(controllers);
    this.#hint = leader;
    if (this.#shunned?.id === leader && this.#shunned.unlessNamed) this.#shunned = null;
    if (leader !== null && at !== undefined) this.#joined = { id: leader, ...at };
  }

  /** @returns false when it has refused for the same reason before */
  refused(by: NodeId, message: string): boolean {
    const why = `the active controller, node ${by}, rejected this broker: ${message}`;
    const isNews = this.#rejection?.why !== why;
    this.#silent.delete(by);
    this.#rejection = { by, what: "refused", why };
    return isNews;
  }

  /** The broker has registered: earlier failures no longer matter. */
  found(): void {
    this.#silent.clear();
    this.#rejection = null;
  }

  silent({ id, host, port }: ControllerAddress, end: RpcEnd): void {
    this.#silent.set(id, { id, address: { host, port }, end });
    if (this.#rejection?.by === id) this.#rejection = null;
  }

  get isLeaderless(): boolean {
    return this.#rejection?.what === "leaderless";
  }

  /** Half of the controllers or more refuse connections: their processes are gone, and the others elect nobody. */
  get isQuorumDown(): boolean {
    const gone = this.#controllers.filter(({ id }) => this.#silent.get(id)?.end === "refused");
    return gone.length * 2 >= this.#controllers.length;
  }

  get awaits(): string {
    if (this.#rejection !== null) return this.#rejection.why;
    if (this.#silent.size === 0) return `${QUORUM_PREFIX}has not been reached yet`;
    return `${QUORUM_PREFIX}cannot be reached by this broker: ${WAITING_FOR} ${missingNodesText([...this.#silent.values()])}`;
  }
}
