/**
 * Counts and logs inter-node connections that failed because of a certificate. Log lines are deduplicated by peer and
 * reason, because nodes reconnect immediately and indefinitely.
 */
import type { RpcSecurity, Untrusted } from "../../platform/host/rpc/mutual-tls-authentication.js";
import { RejectionLog } from "../../broker/server/rejection-log.js";
import { addressText } from "../../platform/world/host-port-format.js";
import type { World } from "../../platform/world/world.js";
import type { NodeSecurity } from "./inter-node-mtls.js";

const METRIC = "kontiki_nodes_untrusted_total";
const HELP = "Inter-node connections that were closed because one side rejected the other's certificate.";

export class UntrustedPeerLog {
  readonly #count = { ours: 0, theirs: 0 };
  #log: (rejection: Untrusted) => void = () => undefined;

  /** Adds failure reporting to the RPC hub's security options. The hub starts before the World exists. */
  watching(security: NodeSecurity | null): RpcSecurity | null {
    return security === null ? null : { ...security, onUntrusted: (rejection) => this.#note(rejection) };
  }

  logTo({ clock, logger, meter }: World): void {
    const log = new RejectionLog(clock);
    for (const dial of ["ours", "theirs"] as const) meter.observe(METRIC, HELP, () => this.#count[dial], { dial });
    this.#log = ({ dial, peer, subject, why }) => {
      const from = dial === "ours" ? addressText(peer) : peer.host; // an incoming connection's source port varies
      if (!log.isDue(from, `${subject} ${why}`)) return;
      const facts = { peer: from, certificate: subject, detail: why };
      if (dial === "ours")
        logger.error(facts, "connection to a node failed: one side rejected the other's certificate");
      else logger.error(facts, "connection rejected: the certificate does not belong to a node of this cluster");
    };
  }

  #note(rejection: Untrusted): void {
    this.#count[rejection.dial]++;
    this.#log(rejection);
  }
}
