/** Lets a node with an empty disk join or bootstrap a cluster, as bootstrap-decision.ts decides. */
import { assert, unreachable } from "../../platform/base/assert.js";
import { uuidFromBytes, type NodeId } from "../../platform/base/branded-id-types.js";
import { isExhausted } from "../../platform/world/disk.js";
import type { World } from "../../platform/world/world.js";
import { decideBootstrap, type BootstrapRules } from "./bootstrap-decision.js";
import type { Identity } from "./store/meta-properties.js";
import { adoptCluster, type OpenedDisk, type DiskOptions } from "./store/open-metadata-directory.js";
import type { ExpectedPeer } from "./quorum-interfaces.js";
import type { Member, Membership } from "./types.js";
import type { Hello } from "./wire.js";

export class Bootstrap {
  #joining = false;
  #conflict: string | null = null;
  #closed = false;

  /** @param onOpened called once the disk belongs to a cluster. `founder` is true if this node bootstrapped it. */
  constructor(
    readonly world: World,
    readonly diskOptions: DiskOptions,
    readonly peers: readonly ExpectedPeer[],
    readonly onOpened: (opened: OpenedDisk, founder: boolean) => void,
  ) {}

  /** A message that explains why no cluster can be bootstrapped or joined. */
  get conflict(): string | null {
    return this.#conflict;
  }

  /** @param heard the handshakes of connected nodes */
  consider(identity: Identity, hello: Hello, heard: ReadonlyMap<NodeId, Hello>, rules: BootstrapRules): void {
    if (this.#joining || this.#closed) return;
    const decision = decideBootstrap(
      hello,
      this.peers.map((peer) => peer.id),
      heard,
      rules,
    );
    switch (decision.do) {
      case "wait":
        this.#conflict = null; // describe-quorum-status.ts names the nodes that are missing
        return;
      case "refuse":
        if (decision.reason !== this.#conflict)
          this.world.logger.error({ reason: decision.reason }, "cannot bootstrap or join a cluster");
        this.#conflict = decision.reason;
        return;
      case "join":
        return this.world.own(this.#adopt(identity, decision.clusterId, null), "joining the cluster");
      case "bootstrap": {
        const voters = this.peers.map((peer): Member => {
          const directoryId = peer.id === identity.nodeId ? identity.directoryId : heard.get(peer.id)?.directoryId;
          assert(directoryId !== undefined, "every expected peer has sent a hello");
          return { id: peer.id, directoryId, host: peer.host, port: peer.port };
        });
        return this.world.own(
          this.#adopt(identity, uuidFromBytes(this.world.random.bytes(16)), { voters, learners: [] }),
          "bootstrapping the cluster",
        );
      }
      default:
        unreachable(decision);
    }
  }

  close(): void {
    this.#closed = true;
  }

  async #adopt(identity: Identity, clusterId: string, founders: Membership | null): Promise<void> {
    this.#joining = true;
    this.#conflict = null;
    const opened = await adoptCluster(this.world, this.diskOptions, identity, clusterId, founders).catch(
      (error: unknown) => {
        if (this.#closed && isExhausted(error)) return null;
        throw error;
      },
    );
    if (opened === null || this.#closed) return opened?.store.close();
    this.#joining = false;
    this.world.logger.info(
      {
        event: founders === null ? "cluster-joined" : "cluster-founded",
        cluster: clusterId,
        directory: opened.identity.directoryId,
      },
      founders === null ? "joined the cluster" : "bootstrapped the cluster",
    );
    this.onOpened(opened, founders !== null);
  }
}
