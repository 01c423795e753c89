/**
 * This broker's candidacy for controller. It creates `/controller` whenever that znode is missing, and is the active
 * controller while it owns the znode.
 */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import { RoleHistory } from "../../../platform/base/role-history.js";
import type { ZooKeeperRole } from "../../../protocol/reports/quorum-view-types.js";
import type { World } from "../../../platform/world/world.js";
import type { ZooKeeper } from "../client/client.js";
import { ElectedController, type ControllerConfig } from "./elected-controller.js";
import { claimControl, resignControl, whoControls } from "./election.js";
import { ZnodeError } from "./znode-json-formats.js";

const RETRY_MS = 50;
/** The retry interval while a znode is unreadable, which an operator has to repair. */
const UNREADABLE_RETRY_MS = 5_000;

export class ControllerCandidate {
  /** The controller according to ZooKeeper, or null if there is none or it has not been read yet. */
  controller: NodeId | null = null;
  active: ElectedController | null = null;
  readonly roles: RoleHistory<ZooKeeperRole>;
  #isClaiming = false;
  #needsCheck = false;

  /**
   * @param client returns the session on which this broker is registered, or null. An unregistered broker does not take
   *   part in elections.
   */
  constructor(
    readonly world: World,
    readonly config: ControllerConfig,
    readonly client: () => ZooKeeper | null,
    readonly clusterId: () => string,
  ) {
    this.roles = new RoleHistory(world.clock);
    this.#noteRole();
  }

  get role(): ZooKeeperRole {
    return this.active === null ? "broker" : this.active.log.newest === null ? "loading" : "controller";
  }

  /** Checks `/controller` again, because the controller may have changed. */
  check(): void {
    if (this.client() === null) return;
    this.#needsCheck = true;
    if (this.#isClaiming) return;
    this.#isClaiming = true;
    this.world.own(this.#claims(), "electing a controller");
  }

  resign(why: string): void {
    this.active?.end(why);
    this.active = null;
    this.#noteRole();
  }

  #noteRole(): void {
    this.roles.note(this.role, this.active?.fence.epoch ?? 0);
  }

  /** Runs election attempts one at a time. */
  async #claims(): Promise<void> {
    for (;;) {
      const client = this.client(); // may be a new client, if the session expired during a wait
      if (!this.#needsCheck || client === null) break;
      this.#needsCheck = false;
      const retryMs = await this.#claim(client).catch((error: unknown) => {
        if (!(error instanceof ZnodeError)) throw error;
        this.world.logger.warn({ detail: error.message }, "no controller can be elected");
        return UNREADABLE_RETRY_MS;
      });
      if (retryMs === null) continue;
      this.#needsCheck = true;
      await this.world.clock.sleep(retryMs);
    }
    this.#isClaiming = false;
  }

  /** @returns the delay before the next attempt, or null once the controller is known @throws ZnodeError */
  async #claim(client: ZooKeeper): Promise<number | null> {
    const { nodeId } = this.config;
    const isLive = (): boolean => this.client() === client;
    const controller = await whoControls(client);
    if (controller === undefined || !isLive()) return RETRY_MS;
    if (controller === null && this.controller !== null)
      this.world.logger.info({ event: "controller-missing" }, "no active controller: starting an election");
    this.controller = controller;
    if (controller === nodeId && this.active !== null) return null;
    if (controller !== null && controller !== nodeId) {
      this.resign("another broker has been elected");
      return null;
    }
    if (controller === nodeId) await resignControl(client, nodeId);
    const claim = await claimControl(client, nodeId, this.world.clock.wallMs());
    if (!isLive()) return null;
    if (claim.kind === "won") this.#control(client, claim.fence);
    return claim.kind === "won" ? null : claim.kind === "taken" ? 0 : RETRY_MS;
  }

  #control(client: ZooKeeper, fence: ElectedController["fence"]): void {
    this.resign("this broker was re-elected");
    this.controller = this.config.nodeId;
    this.world.logger.info(
      { event: "controller-claimed", epoch: fence.epoch },
      "elected controller: loading the metadata",
    );
    const active = new ElectedController(this.world, client, this.config, fence, (why) => {
      if (this.active !== active) return;
      this.resign(why);
      this.world.clock.after(RETRY_MS, () => this.check());
    });
    this.active = active;
    this.#noteRole();
    this.world.own(
      active.begin(this.clusterId()).then(() => this.#noteRole()),
      "taking control",
    );
  }
}
