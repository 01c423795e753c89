/** The controller role: the Raft quorum, and the service that makes metadata changes. It can run in any thread. */
import { serveEvents } from "../broker/server/events/controller-events-rpc.js";
import type { ControlledShutdown } from "../controller/coordination/shutdown/shutdown-request.js";
import { ControllerShutdown } from "../controller/coordination/shutdown/controller-shutdown.js";
import type { MetadataStateMachine } from "../controller/quorum/metadata-state-machine.js";
import { ControllerService } from "../controller/quorum/controller-service.js";
import { meterController } from "./metrics/controller-metrics.js";
import { startQuorum } from "../controller/raft/quorum-implementation.js";
import { configuredDefaults } from "../controller/metadata/default-replication-factor.js";
import type { MetadataImage } from "../controller/metadata/image-interfaces.js";
import { FEATURE_LEVEL } from "../controller/metadata/records.js";
import type { Quorum, QuorumInspection, StateMachine } from "../controller/raft/quorum-interfaces.js";
import type { World } from "../platform/world/world.js";
import type { NodeConfig } from "./config.js";
import { stopIfControllerMinIsrIsIgnored } from "./min-isr-check.js";

export interface ControllerRole {
  readonly quorum: Quorum;
  image(): MetadataImage;
  /** Returns a snapshot of the quorum and the locally applied metadata, without side effects. */
  inspect(): {
    readonly quorum: QuorumInspection;
    readonly service: ReturnType<ControllerService["inspect"]>;
    readonly image: MetadataImage;
  };
  /** The controlled shutdown of a controller-only node. */
  readonly shutdown: ControlledShutdown;
  /** Transfers leadership and then stops. */
  close(): Promise<void>;
}

/** @param wrap decorates the quorum's state machine; used by the Raft/ZooKeeper comparisons */
export async function startController(
  world: World,
  config: NodeConfig,
  wrap: (machine: MetadataStateMachine) => StateMachine = (machine) => machine,
): Promise<ControllerRole> {
  const service = new ControllerService(world, config.settings);
  meterController(world.meter, service.activeStats, () => service.machine.image);
  const quorum = await startQuorum(
    world,
    {
      nodeId: config.nodeId,
      directory: `${config.metadataDirectory}/quorum`,
      peers: config.voters,
      ...(config.settings.has("kontiki.quorum.size") ? { controllerAt: config.controllerAt } : {}),
      mayBootstrap: config.mayBootstrap,
      earlierData: config.earlierData ?? null,
      reads: FEATURE_LEVEL,
      segmentBytes: config.settings.number("kontiki.quorum.segment.bytes"),
      snapshotEntries: config.settings.number("kontiki.quorum.snapshot.entries"),
      ...(config.settings.has("controller.quorum.election.timeout.ms")
        ? { electionMs: config.settings.number("controller.quorum.election.timeout.ms") }
        : {}),
    },
    wrap(service.machine),
  );
  service.attach(quorum);
  serveEvents(world, config.nodeId, () => quorum.status());
  const member = new ControllerShutdown(world, config.nodeId, quorum, service.stops);
  const { minIsr } = configuredDefaults({ given: (name) => config.settings.explicit(name) });
  const cancelCheck =
    minIsr === undefined || config.roles.broker
      ? null
      : stopIfControllerMinIsrIsIgnored(world, quorum, () => service.machine.image, minIsr);
  const close = (): Promise<void> => {
    cancelCheck?.();
    member.close();
    return quorum.close();
  };
  return {
    quorum,
    image: () => service.machine.image,
    shutdown: member.shutdown,
    inspect: () => ({ quorum: quorum.inspect(), service: service.inspect(), image: service.machine.image }),
    close,
  };
}
