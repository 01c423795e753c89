/** A broker's search for the active controller: picks the next controller to try, and explains why none was found. */
import type { NodeId } from "../../platform/base/branded-id-types.js";
import { missingNodesText, type MissingNode } from "../../platform/world/unreachable-nodes-message.js";
import type { RpcEnd } from "../../platform/world/rpc.js";
import { QUORUM_PREFIX, WAITING_FOR } from "../../platform/base/stable-error-message-phrases.js";
import type { ControllerAddress, ResponseOf } from "../coordination/broker-controller-messages.js";

export class ControllerSearch {
  #turn: number;
  #hint: NodeId | null = null;
  /** A leader whose address came from a redirect, and may be missing from the configuration. */
  #joined: ControllerAddress | null = null;
  /**
   * An unresponsive controller to skip until `untilMs`. It may be frozen while the others have elected a new leader.
   */
  #shunned: { readonly id: NodeId; readonly untilMs: number; readonly unlessNamed: boolean } | null = null;
  /** Why the last registration failed: the quorum has no leader, or the controller rejected this broker. */
  #rejection: { readonly by: NodeId; readonly what: "leaderless" | "refused"; readonly why: string } | null = null;
  readonly #silent = new Map<NodeId, MissingNode>();
  #controllers: readonly ControllerAddress[];

  /** @param settings the controllers in this node's configuration */
  constructor(
    readonly settings: readonly ControllerAddress[],
    self: NodeId,
  ) {
    this.#controllers = settings;
    this.#turn = Math.max(
      0,
      settings.findIndex((one) => one.id === self),
    ); // start with the local controller, which is already running and knows the leader
  }

  /** All controllers that may know the leader, voters first. */
  get controllers(): readonly ControllerAddress[] {
    return this.#controllers;
  }

  /** Merges in the current voters, which may differ from the configuration. Configured addresses take precedence. */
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

  /** Returns the controller named by the last redirect, or else the next in round-robin order. */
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

  /** Whether a redirect has named the active controller, which is then tried without a backoff. */
  get isSent(): boolean {
    return this.#hint !== null && this.#hint !== this.#shunned?.id;
  }

  /** Makes `id` the next controller to try. */
  back(id: NodeId | null): void {
    this.#hint = id;
  }

  /**
   * Skips a controller until `untilMs`.
   * @param unlessNamed stop skipping it as soon as a voter names it as the leader
   */
  shun(id: NodeId, untilMs: number, unlessNamed = false): void {
    this.#shunned = { id, untilMs, unlessNamed };
  }

  /** Handles a "not-active" response to a registration. */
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

  /** Records a rejected registration. @returns false if the previous rejection had the same reason */
  onRejected(by: NodeId, message: string): boolean {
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

  /** Whether at least half of the controllers refuse connections, so that the rest cannot elect a leader. */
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
