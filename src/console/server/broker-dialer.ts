/**
 * Builds the console's broker connection options. They use the browser user's credentials, never a client certificate.
 */
import type { ClusterAccess } from "../../node/console/worker-message-types.js";
import type { ConnectOptions } from "../../client/cluster/kafka-client.js";
import type { SaslLogin } from "../../protocol/security/sasl-client.js";
import { addressText } from "../../platform/world/host-port-format.js";
import type { Network } from "../../platform/world/network.js";
import type { TlsMaterial } from "../../platform/world/tls-option-types.js";
import type { World } from "../../platform/world/world.js";

export type ClientWorld = Pick<World, "clock" | "network" | "random">;

export class BrokerDialer {
  /** Reused across connections, because the network layer caches TLS contexts by this object's identity. */
  #material: TlsMaterial = { own: null, authorities: null };

  constructor(readonly world: ClientWorld) {}

  connectOptions({ own, tls, originProof }: ClusterAccess, sasl: SaslLogin | null): ConnectOptions {
    const { clock, network, random } = this.world;
    if (tls !== undefined && tls.authorities !== this.#material.authorities)
      this.#material = { own: null, authorities: tls.authorities, allowsPartialChains: tls.allowsPartialChains };
    return {
      clock,
      random,
      network: own === undefined ? network : withShortcut(network, own),
      clientId: "kontiki-console",
      softwareVersion: originProof,
      security: {
        file: "the node's configuration",
        tls: tls === undefined ? null : { ...tls, current: () => this.#material },
        sasl,
      },
    };
  }
}

/**
 * Connects to this node at its bind address, because a container cannot reach its own published port. TLS hostname
 * verification is skipped, because this process owns that socket.
 */
function withShortcut(network: Network, { advertised, bound }: NonNullable<ClusterAccess["own"]>): Network {
  const own = [advertised, bound].map(addressText);
  return {
    listen: (options, onConnection) => network.listen(options, onConnection),
    prepare: (hosts) => network.prepare(hosts),
    connect(options) {
      if (!own.includes(addressText(options))) return network.connect(options);
      const { tls } = options;
      return network.connect({ ...options, ...bound, ...(tls !== undefined && { tls: { ...tls, name: null } }) });
    },
  };
}
