/** What the replica manager is given, and hands on to the parts that it is made of. */
import type { NodeId, Uuid } from "../../platform/base/ids.js";
import type { Coordination } from "../../controller/coordination/coordination.js";
import type { BrokerDefaults } from "../../controller/metadata/setting-layers.js";
import type { SettingsReader } from "../../controller/metadata/broker-settings.js";
import type { PeerTls } from "./follower/replica-client.js";
import type { LogDirectories } from "./log-directories.js";
import type { SchemaVerifier } from "./schema-verifier.js";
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
  /** For an inter-broker listener with TLS. */
  readonly tls?: PeerTls;
  /** Left out if there are no transactions. */
  readonly verifier?: TransactionVerifier;
  /** Left out if there is no registry: then a topic that demands schemas takes no records. */
  readonly schemas?: SchemaVerifier;
}
