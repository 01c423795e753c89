/** The parts of the broker that API handlers use. src/node creates them. */
import type { BufferPool } from "../../platform/base/buffer-pool.js";
import type { NodeId } from "../../platform/base/branded-id-types.js";
import type { Coordination } from "../../controller/coordination/broker-facing-interface.js";
import type { GroupCoordinator } from "../groups/coordinator.js";
import type { RegistryRouter } from "../schemas/registry-router.js";
import type { Persister } from "../share/persister.js";
import type { SharePartitions } from "../share/share-partitions.js";
import type { ShareCoordinator } from "../share/state/coordinator.js";
import type { TieredStorage } from "../tier/tiered-storage.js";
import type { TransactionCoordinator } from "../transactions/coordinator.js";
import type { Authorizer } from "./authorizer.js";
import type { ClusterEvents } from "./events/cluster-events.js";
import type { FetchSessions } from "./fetch/sessions.js";
import type { ReplicaManager } from "../replication/replica-manager.js";
import type { World } from "../../platform/world/world.js";
import type { BrokerSettings } from "./broker-settings.js";
import type { AutoTopicCreation } from "./auto-topic-creation.js";
import type { RequestAdmission } from "./request-admission.js";
import type { ClientMemory } from "./memory/client-memory.js";
import type { Reporting } from "./metrics/build-and-metrics-types.js";
import type { PeerLinks } from "./peers/peer-links.js";
import type { ProducerIds } from "./producer-ids.js";
import type { ClientQuotas } from "./quotas/client-quotas.js";
import type { RequestTimes } from "./request-latency-histograms.js";
import type { Authenticator } from "./sasl/authenticator.js";
import type { ClientTelemetry } from "./telemetry/client-telemetry.js";
import type { Tracing } from "./trace/slow-request-recorder.js";
import type { AuditTrail } from "./audit/audit-trail.js";

export interface BrokerServices {
  readonly world: World;
  readonly nodeId: NodeId;
  readonly settings: BrokerSettings;
  readonly coordination: Coordination;
  readonly admission: Pick<RequestAdmission, "isOpen" | "wait">;
  readonly authorizer: Authorizer;
  readonly audit: AuditTrail;
  /** For listeners with SASL. */
  readonly authenticator: Authenticator;
  readonly replicas: ReplicaManager;
  readonly tier: TieredStorage;
  readonly fetchSessions: FetchSessions;
  readonly groups: GroupCoordinator;
  readonly transactions: TransactionCoordinator;
  readonly share: SharePartitions;
  readonly shareState: ShareCoordinator;
  readonly persister: Persister;
  readonly schemas: Pick<RegistryRouter, "call" | "handleLocally">;
  readonly producerIds: ProducerIds;
  readonly peers: Pick<PeerLinks, "ask" | "linkState">;
  readonly autoCreation: AutoTopicCreation;
  readonly quotas: ClientQuotas;
  readonly telemetry: ClientTelemetry;
  readonly events: ClusterEvents;
  readonly times: RequestTimes;
  readonly tracing: Tracing;
  readonly reporting: Reporting;
  readonly memory: ClientMemory;
  /** Memory for large requests. */
  readonly frames: BufferPool;
}

/** The services that Fetch needs. */
export type FetchServices = Pick<BrokerServices, "world" | "replicas" | "coordination" | "fetchSessions" | "quotas"> & {
  readonly settings: Pick<BrokerSettings, "number" | "flag">;
};
