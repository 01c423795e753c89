/** The dependencies of the replica manager, which it passes on to its components. */
import type { NodeId, Uuid } from "../../platform/base/branded-id-types.js";
import type { Coordination } from "../../controller/coordination/broker-facing-interface.js";
import type { BrokerDefaults } from "../../controller/metadata/setting-layers.js";
import type { SettingsReader } from "../../controller/metadata/broker-settings.js";
import type { PeerTls } from "./follower/replica-client.js";
import type { LogDirectories } from "./log-directories.js";
import type { RepairClient } from "./repair/repair-messages.js";
import type { SchemaVerifier } from "./schema-verifier.js";
import type { Tier } from "./tier-interface.js";
import type { TransactionVerifier } from "./transaction-verifier.js";

export type ReplicaSettings = SettingsReader<"number" | "flag">;

export interface ReplicaManagerParts {
  readonly nodeId: NodeId;
  readonly incarnation: Uuid;
  readonly coordination: Coordination;
  readonly directories: LogDirectories;
  readonly settings: ReplicaSettings;
  readonly defaults: BrokerDefaults;
  /** The inter-broker listener. */
  readonly listener: string;
  /** The certificates to use if the inter-broker listener has TLS. */
  readonly tls?: PeerTls;
  /** Omitted if transactions are unsupported. */
  readonly verifier?: TransactionVerifier;
  /** Omitted if there is no schema registry. Topics that require schemas then reject all records. */
  readonly schemas?: SchemaVerifier;
  readonly tier?: Tier;
  readonly repairClient: RepairClient;
}
