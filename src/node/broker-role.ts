/**
 * The broker role: starts logs, replicas, coordinators and listeners in a safe order. The caller supplies the
 * controller session (`Coordination`), which is started here.
 */
import { grownMaxBytes } from "../broker/log/journal/sizing.js";
import { TieredStorage } from "../broker/tier/tiered-storage.js";
import { BufferPool } from "../platform/base/buffer-pool.js";
import { RequestAdmission } from "../broker/server/request-admission.js";
import { createAuthorizer } from "../broker/server/acl-authorizer.js";
import { BrokerListener, socketBuffers } from "../broker/server/broker-listener.js";
import { BrokerSettings } from "../broker/server/broker-settings.js";
import { isRegistryOn } from "../broker/server/api-versions-extra-fields.js";
import { AutoTopicCreation } from "../broker/server/auto-topic-creation.js";
import { ClusterEvents } from "../broker/server/events/cluster-events.js";
import { findTransactions, PeerTransactionVerifier } from "../broker/server/peers/transaction-verifier.js";
import { DeadLetterProducer } from "../broker/server/peers/dead-letter-producer.js";
import { TransactionMarkerSender } from "../broker/server/peers/transaction-marker-sender.js";
import { PeerLinks } from "../broker/server/peers/peer-links.js";
import { PeerRepairClient } from "../broker/server/peers/peer-repair-client.js";
import { ShareStatePersister } from "../broker/server/peers/share-state-persister.js";
import { ProducerIds } from "../broker/server/producer-ids.js";
import { RequestTimes } from "../broker/server/request-latency-histograms.js";
import { ClientQuotas, quotaWindows } from "../broker/server/quotas/client-quotas.js";
import { connectionLimits } from "../broker/server/quotas/connection-limits.js";
import { IGNORE_DYNAMIC, recoverableLimits } from "../broker/server/quotas/connection-limit-lockout-prevention.js";
import { concernQuotas } from "../broker/server/quotas/stored-quotas.js";
import { Authenticator } from "../broker/server/sasl/authenticator.js";
import { RegistryAccess } from "../broker/server/schemas/access.js";
import { PeerRegistry } from "../broker/server/schemas/peer-registry.js";
import type { BrokerServices } from "../broker/server/api-handler-dependencies.js";
import { ClientTelemetry } from "../broker/server/telemetry/client-telemetry.js";
import type { Coordination } from "../controller/coordination/broker-facing-interface.js";
import { MOVE_MS } from "../controller/coordination/shutdown/shutdown-request.js";
import { GroupCoordinator } from "../broker/groups/coordinator.js";
import type { Reserve } from "../broker/log/directory/free-space-levels.js";
import { observeBroker } from "./metrics/broker-metrics.js";
import { EndOffsetCache } from "./metrics/end-offset-cache.js";
import type { MemoryShare } from "../platform/world/memory-budget.js";
import { ClientMemory } from "../broker/server/memory/client-memory.js";
import { FetchSessions } from "../broker/server/fetch/sessions.js";
import { openLogDirectories } from "../broker/replication/log-directories.js";
import { cleanShutdowns, crashReport, forgetCrash } from "../broker/replication/report-crash.js";
import { ReplicaManager } from "../broker/replication/replica-manager.js";
import type { ReplicasInspection } from "../broker/replication/request-types.js";
import { CORDONED, coversAll } from "../controller/metadata/cordon.js";
import { configuredDefaults } from "../controller/metadata/default-replication-factor.js";
import type { MetadataImage } from "../controller/metadata/image-interfaces.js";
import { JOURNAL_LEVEL } from "../controller/metadata/records.js";
import { listOf } from "../controller/metadata/parse-setting-value.js";
import { initCodecs } from "../protocol/records/compression-codecs.js";
import { ProducedSchemaCheck } from "../broker/schemas/produced-schema-check.js";
import { VERSION } from "../client/connection/version.js";
import { RegistryRouter } from "../broker/schemas/registry-router.js";
import { DeadLetterWriter } from "../broker/share/dead-letters/writer.js";
import { SharePartitions } from "../broker/share/share-partitions.js";
import { ShareCoordinator } from "../broker/share/state/coordinator.js";
import { TransactionCoordinator } from "../broker/transactions/coordinator.js";
import { usableHeapBytes } from "../platform/world/memory-budget-split.js";
import type { World } from "../platform/world/world.js";
import type { BrokerConfig } from "./config.js";
import { watchMemory } from "./memory-budget-updater.js";
import { stopIfMinIsrIsIgnored } from "./min-isr-check.js";
import { AuditTrail } from "../broker/server/audit/audit-trail.js";

/** Log recovery progress: the number of logs opened so far, out of those found on disk. */
export interface Recovery {
  readonly open: number;
  readonly found: number;
}

export interface BrokerRole {
  readonly coordination: Coordination;
  /** The services used by the API handlers. Exposed so that tests can read state without a client. */
  readonly services: BrokerServices;
  /** The advertised address of each listener. */
  readonly addresses: readonly { readonly name: string; readonly host: string; readonly port: number }[];
  /** Empty while unknown. */
  readonly clusterId: string;
  /** Registered, unfenced, leased, and up to date with the metadata. */
  isReady(): boolean;
  /** Returns a sentence that explains why the broker is not ready. */
  awaits(): string | null;
  onReady(callback: () => void): void;
  /** Delays client requests during startup, until the returned function is called. */
  holdRequests(): () => void;
  /** Returns a snapshot of the replicas, the groups and the locally applied metadata, without side effects. */
  inspect(): {
    readonly replicas: ReplicasInspection;
    readonly groups: ReturnType<GroupCoordinator["inspect"]>;
    readonly image: MetadataImage;
  };
  /** Like `inspect`, but returns only the partitions and the metadata image. */
  inspectReplicas(): Pick<ReplicasInspection, "partitions"> & { readonly image: MetadataImage };
  close(): Promise<void>;
}

/** Creates the pool of reusable request buffers, limiting both its total size and the size of each buffer. */
const framePool = (share: MemoryShare) =>
  new BufferPool({ keepMaxBytes: (2 * share.limitBytes) / 3, largestBytes: 4 * 1024 * 1024, share });

/**
 * Returns the disk space reserve. The default percentage is capped in bytes, so that a large disk does not reject
 * writes with many GB free. An explicitly configured percentage is not capped.
 */
function reserveOf(settings: BrokerSettings): Reserve {
  const name = "kontiki.disk.reserve.percent";
  const share = settings.number(name) / 100;
  return settings.layers(name)[0]?.source === "default" ? { share } : { share, maxBytes: Infinity };
}

/**
 * @param coordination not started yet: the broker registers once its logs are open and it listens
 * @param onRecovery called with a function that returns the progress while logs are opened
 */
export async function startBroker(
  world: World,
  config: BrokerConfig & { readonly wasTakenOver?: boolean },
  coordination: Coordination,
  onRecovery: (progress: () => Recovery) => void = () => undefined,
): Promise<BrokerRole> {
  await initCodecs();
  const { nodeId } = config;
  const incarnation = config.incarnation ?? world.random.uuid();
  const settings = new BrokerSettings(nodeId, config.settings, () => coordination.image);
  const directories = await openLogDirectories(world, {
    paths: config.dataDirectories,
    nodeId,
    clusterId: null,
    reserve: () => reserveOf(settings),
    journalBytes: () =>
      coordination.image.featureLevel < JOURNAL_LEVEL ? 0 : settings.number("kontiki.log.journal.bytes"),
    journalGrownMaxBytes: () =>
      settings.layers("kontiki.log.journal.bytes")[0]?.source === "default"
        ? grownMaxBytes(world.memoryBudget.limits.processBytes, config.dataDirectories.length)
        : 0,
    wasTakenOver: config.wasTakenOver === true,
    cordoned: () => listOf(settings.text(CORDONED) ?? ""),
  });
  onRecovery(() => directories.recovery);
  const wasClean = () => directories.isComplete && directories.online.every(({ cleanShutdown }) => cleanShutdown);
  world.events.note({ kind: "node-started", wasClean: wasClean() });
  const producerIds = new ProducerIds(coordination);
  const peers = new PeerLinks(world, {
    nodeId,
    coordination,
    listener: config.interBrokerListener,
    tls: config.peerTls,
  });
  const markers = new TransactionMarkerSender(world, peers);
  const verifier = new PeerTransactionVerifier(world, {
    nodeId,
    settings,
    links: peers,
    transactions: () => transactions,
  });
  const storage = { nodeId, coordination, directories, settings, defaults: settings.defaults };
  const tier: TieredStorage = new TieredStorage(world, {
    ...storage,
    url: settings.text("remote.log.storage.url") ?? "",
    watch: ({ topicId, partition }, onMove) => replicas.watch(topicId, partition, onMove),
  });
  const replicas = new ReplicaManager(world, {
    ...storage,
    incarnation,
    tier,
    listener: config.interBrokerListener,
    tls: config.peerTls,
    verifier,
    repairClient: new PeerRepairClient(peers),
    schemas: new ProducedSchemaCheck(
      world,
      () => schemas,
      () => isRegistryOn(settings),
    ),
  });
  const shareState = new ShareCoordinator(world, { replicas, coordination, settings });
  const persister = new ShareStatePersister(world, { nodeId, coordination, coordinator: shareState, links: peers });
  const producer = new DeadLetterProducer({ nodeId, coordination, replicas, links: peers });
  const deadLetters = new DeadLetterWriter(world, { coordination, settings, replicas, producer });
  const share = new SharePartitions(world, { replicas, coordination, settings, persister, deadLetters });
  const endOffsets = new EndOffsetCache(
    world,
    replicas,
    coordination,
    nodeId,
    config.interBrokerListener,
    config.peerTls,
  );
  const groups = new GroupCoordinator(world, { replicas, coordination, settings, persister, endOffsets });
  const transactions: TransactionCoordinator = new TransactionCoordinator(world, {
    nodeId,
    replicas,
    coordination,
    settings,
    producerIds,
    links: {
      writeMarker: (to, where, end) => markers.writeMarker(to, where, end),
      findTransactions: (at, producers) => findTransactions(peers, at, producers),
    },
  });
  coordination.onImage((image, previous) => {
    if (previous === null && image.clusterId !== "" && !directories.hasUnidentifiedLogs)
      directories.adoptCluster(image.clusterId);
  });
  const configured = configuredDefaults(settings.defaults);
  if (configured.minIsr !== undefined)
    stopIfMinIsrIsIgnored(world, coordination, { nodeId, incarnation }, configured.minIsr);
  const quotas = new ClientQuotas(world.clock, quotaWindows(settings));
  const nodesListener = config.listeners.length > 1 ? config.interBrokerListener : null;
  const limits = connectionLimits({ world, settings: recoverableLimits(settings) }, nodesListener);
  coordination.onImage((image, previous, changes) => {
    if (previous !== null && !concernQuotas(changes.configs)) return;
    const changed = previous === null ? undefined : changes.configs;
    quotas.update(image, changed);
    if (!settings.flag(IGNORE_DYNAMIC)) limits.update(image, changed);
  });
  await replicas.start(); // must precede registration, which reports any data lost in recovery
  const memoryWatch = watchMemory(world, coordination, () => replicas.heldCount);
  const admission = new RequestAdmission(world, nodeId, coordination);
  const authorizer = createAuthorizer(world, config, coordination, admission);
  const audit = new AuditTrail(world, coordination);
  const schemas: RegistryRouter = new RegistryRouter(world, {
    nodeId,
    softwareVersion: VERSION,
    coordination,
    settings,
    replicas,
    admission,
    access: new RegistryAccess(authorizer, audit),
    peers: new PeerRegistry(world.clock, { nodeId, coordination, links: peers, groups }),
  });
  const services: BrokerServices = {
    world,
    nodeId,
    settings,
    coordination,
    admission,
    authorizer,
    authenticator: new Authenticator(world, coordination, config.settings),
    replicas,
    tier,
    fetchSessions: new FetchSessions(
      () => settings.number("max.incremental.fetch.session.cache.slots"),
      () => world.random.fraction(),
      world.memoryBudget.shares["fetch-sessions"],
    ),
    groups,
    transactions,
    share,
    shareState,
    persister,
    schemas,
    producerIds,
    peers,
    audit,
    autoCreation: new AutoTopicCreation(world, coordination, settings),
    quotas,
    telemetry: new ClientTelemetry(world, coordination, settings, usableHeapBytes(world.memoryBudget.limits)),
    events: new ClusterEvents(world, { nodeId, coordination, links: peers }),
    times: new RequestTimes(),
    tracing: { recorder: null },
    reporting: { reports: null },
    memory: new ClientMemory(world, settings.number("queued.max.request.bytes")),
    frames: framePool(world.memoryBudget.shares["record-cache"]),
  };

  // The port is open before registration, so that a refused connection proves that the broker is dead.
  const buffers = socketBuffers(services);
  const listeners = config.listeners.map(
    (one) =>
      new BrokerListener(services, one.name, one.bind, one.security, limits, one.isDialled && config.originOf, buffers),
  );
  for (const listener of listeners) await listener.open();
  if (!listeners.every((one) => one.isTuned))
    world.logger.warn(
      {
        event: "sockets-untuned",
        detail:
          "each client connection may hold several MiB of kernel memory, and a busy broker accepts connections slowly: use 64-bit Linux and install the optional package koffi",
      },
      "socket.send.buffer.bytes and socket.receive.buffer.bytes are not applied",
    );
  const advertised = config.listeners.map((one, i) => ({
    ...one.advertised,
    port: one.advertised.port === 0 ? (listeners[i]?.port ?? 0) : one.advertised.port,
    host: one.advertised.host === "" ? config.machineName : one.advertised.host,
  }));
  const inner = advertised.find((one) => one.name === config.interBrokerListener) ?? advertised[0];
  observeBroker({
    services,
    replicas,
    listeners,
    address: `${inner?.host ?? ""}:${inner?.port ?? 0}`,
    interBrokerListener: config.interBrokerListener,
    tls: config.peerTls,
  });
  let ready = [() => world.own(forgetCrash(directories), "removing the record of a crash")];
  let shutdowns = cleanShutdowns(directories);
  coordination.onSession((state) => {
    world.logger.info({ state }, "session");
    // A late request of an earlier process can replace this registration. The next must not look like an old copy.
    if (state === "fenced" || state === "active") shutdowns = [];
    if (state !== "active") return;
    for (const callback of ready) callback();
    ready = [];
  });
  coordination.start({
    clusterId: directories.clusterId ?? "",
    nodeId,
    incarnation,
    get directories() {
      return directories.online.map(({ directoryId }) => directoryId); // evaluated again at each registration
    },
    get logDirs() {
      return directories.online.map(({ path }) => path);
    },
    listeners: advertised,
    nodePort: { host: inner?.host ?? "localhost", port: inner?.port ?? 0 },
    rack: config.rack,
    configured,
    heapBytes: usableHeapBytes(world.memoryBudget.limits),
    ...(tier.bucket.store === null ? {} : { hasBucket: true }),
    cordoned: coversAll(config.settings.list(CORDONED), config.dataDirectories.length),
    // Epoch 0 admits a broker that was excluded from a takeover. Without logs, it has no conflicting records.
    previousBrokerEpoch: directories.recovery.found === 0 ? 0n : (directories.online[0]?.previousBrokerEpoch ?? -1n),
    get cleanShutdowns() {
      return shutdowns;
    },
    cleanShutdown: wasClean(),
    get crash() {
      return crashReport(directories);
    },
  });

  return {
    coordination,
    services,
    addresses: advertised.map(({ name, host, port }) => ({ name, host, port })),
    get clusterId() {
      return coordination.image.clusterId;
    },
    isReady: () => coordination.leased && coordination.controller !== null,
    awaits: () => coordination.awaits,
    onReady: (callback) => {
      if (coordination.leased) callback();
      else ready.push(callback);
    },
    holdRequests: () => admission.hold(),
    inspect: () => ({
      replicas: replicas.inspect(),
      groups: groups.inspect(),
      image: coordination.image,
    }),
    inspectReplicas: () => ({ partitions: replicas.inspect().partitions, image: coordination.image }),
    async close() {
      if (config.settings.flag("controlled.shutdown.enable"))
        await coordination.shutdown.leave({ waitMs: config.settings.number("kontiki.stop.wait.ms"), moveMs: MOVE_MS });
      memoryWatch.cancel();
      schemas.close();
      groups.close();
      transactions.close();
      share.close();
      deadLetters.close();
      persister.close();
      shareState.close();
      peers.close();
      await coordination.close();
      const closed = Promise.all(listeners.map((listener) => listener.close()));
      admission.close();
      await closed;
      services.authenticator.close();
      await Promise.all([tier.close(), replicas.close()]);
      await directories.each((one) => one.close(coordination.confirmedEpoch ?? one.previousBrokerEpoch));
    },
  };
}
