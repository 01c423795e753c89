/**
 * Calls between brokers and controllers that invariants need: ISR changes, registrations with lost records, heartbeats,
 * epochs, producer ids.
 */
import type { LeaderlessEnd } from "../../../controller/coordination/broker-facing-interface.js";
import { decodeCall } from "../../../controller/coordination/calls/envelope.js";
import {
  type BrokerRequest,
  type ControllerResponse,
  type DrainRequest,
  FEED,
  type FeedRequest,
  LEAD,
  SESSION,
} from "../../../controller/coordination/broker-controller-messages.js";
import type { FeedMessage } from "../../../controller/metadata/stream-to-brokers.js";
import type { BrokerImage, PartitionImage } from "../../../controller/metadata/image-interfaces.js";
import { getOrInsert } from "../map-helpers.js";
import { RpcReassembler } from "./rpc-reassembler.js";
import { EventListeners } from "./event-listeners.js";

export type IsrRequest = Extract<BrokerRequest, { kind: "alter-isr" }>["changes"][number] & { readonly from: number };
export type Registration = Extract<BrokerRequest, { kind: "register" }>["broker"];
export type EndReport = LeaderlessEnd & { readonly from: number };
export type Registered = { readonly to: number; readonly epoch: bigint };

/** The number of recent ISR change requests to keep. Older requests are irrelevant. */
const ASKS_MAX = 5_000;

export class ControllerProbe {
  readonly #parts = new RpcReassembler();
  readonly onProducerIds = new EventListeners<{
    readonly from: number;
    readonly to: number;
    readonly first: bigint;
    readonly count: number;
  }>();
  readonly onRegistered = new EventListeners<Registered>();
  /** A controller has accepted a broker's session, in either coordination mode. */
  readonly onSession = new EventListeners<{ readonly from: number; readonly to: number }>();
  /** A controller asks a leader to drain before a planned leader change. */
  readonly onDrain = new EventListeners<DrainRequest & { readonly to: number }>();
  /** A response that requires everything up to `position` to be committed. */
  readonly onResponse = new EventListeners<{ readonly from: number; readonly to: number; readonly position: number }>();
  /** Emitted for a broker's request to confirm its lease (`stands` is null), and for the controller's response. */
  readonly onConfirm = new EventListeners<{
    readonly broker: number;
    readonly controller: number;
    readonly call: number;
    readonly stands: boolean | null;
  }>();
  /**
   * Emitted when a controller confirms that a broker is registered, in response to a registration, a heartbeat or a
   * lease check.
   */
  readonly onStands = new EventListeners<{ readonly from?: number; readonly to: number }>();
  /**
   * Emitted for each heartbeat, with the broker's applied metadata position and its log end offsets for partitions
   * without an eligible leader.
   */
  readonly onHeartbeat = new EventListeners<
    Pick<Extract<BrokerRequest, { kind: "heartbeat" }>, "applied" | "ends"> & {
      readonly from: number;
      /** Whether the broker is handing over leadership because of a shutdown or a stalled disk. */
      readonly yields?: boolean;
      readonly stopping?: boolean;
    }
  >();
  readonly onLeaderlessEnd = new EventListeners<EndReport>();
  /** Emitted when a controller rejects a broker's request or one of its ISR changes. */
  readonly onRejected = new EventListeners<{ readonly to: number; readonly error: string }>();
  readonly onAdminError = new EventListeners<string>();
  readonly onRegister = new EventListeners<{ readonly from: number; readonly ask: Registration }>();
  /** A controller has answered a registration or a heartbeat. */
  readonly onHeard = new EventListeners<{ readonly from: number; readonly to: number }>();
  /** A batch of the metadata feed, or the position up to which a controller considers it committed. */
  readonly onFed = new EventListeners<{
    readonly by: number;
    readonly position: number;
    readonly bytes: Uint8Array | null;
  }>();
  readonly #asks: IsrRequest[] = [];
  /** A client has requested an unclean election. */
  uncleanAsked = false;
  /** The brokers that are handing over leadership, according to their last heartbeats. */
  readonly yielding = new Set<number>();
  /** Brokers that wait for the response to a registration. They send keepalives, but cannot make requests yet. */
  readonly registering = new Set<number>();
  /** Brokers that have registered with a new disk. */
  readonly renewed = new Set<number>();
  readonly #disks = new Map<number, string>();
  readonly #lost = new Set<string>();
  /** Broker → its incarnations, oldest first → the broker epochs of the clean shutdowns that they have reported. */
  readonly #shutdownEpochs = new Map<number, Map<string, readonly bigint[]>>();
  /** The incarnations that have sent a heartbeat after their registration, and therefore know their broker epoch. */
  readonly #knowEpoch = new Set<string | undefined>();

  constructor() {
    this.onHeartbeat.on(({ from, yields }) => {
      this.yielding[yields === true ? "add" : "delete"](from);
      if (!this.registering.has(from)) this.#knowEpoch.add([...(this.#shutdownEpochs.get(from)?.keys() ?? [])].at(-1));
    });
    this.onRegister.on(({ from, ask }) => {
      const disk = ask.directories.join();
      if ((this.#disks.get(from) ?? disk) !== disk) this.renewed.add(from);
      this.#disks.set(from, disk);
      const shutdowns = getOrInsert(this.#shutdownEpochs, from, () => new Map<string, readonly bigint[]>());
      const epochs = ask.cleanShutdowns?.map(({ epoch }) => epoch) ?? [];
      shutdowns.set(ask.incarnation, [...new Set([...(shutdowns.get(ask.incarnation) ?? []), ...epochs])]);
      for (const { topicId, partition } of ask.lost) this.#lost.add(`${from}/${topicId}/${partition}`);
    });
  }

  /** Whether a broker has reported lost records of that partition with a registration. */
  hasLost(broker: number, { topicId, index }: Pick<PartitionImage, "topicId" | "index">): boolean {
    return this.#lost.has(`${broker}/${topicId}/${index}`);
  }

  /** Whether an incarnation after the registered one has asked to register with a disk from before that one. */
  isRegisteringOlderCopy(broker: BrokerImage | null): boolean {
    if (broker === null) return false;
    const asked = [...(this.#shutdownEpochs.get(broker.id) ?? [])];
    const later = asked.slice(asked.findIndex(([incarnation]) => incarnation === broker.incarnation) + 1);
    return later.some(([, epochs]) => epochs.some((epoch) => epoch < broker.epoch));
  }

  /** Whether the registered incarnation may not know its epoch. Its clean shutdown then looks like an older copy. */
  hasMissedRegistration(broker: BrokerImage | null): boolean {
    return broker !== null && !this.#knowEpoch.has(broker.incarnation);
  }

  sent(from: number, to: number, method: string, bytes: Uint8Array): void {
    if (method !== SESSION && method !== LEAD && method !== FEED) return;
    const call = this.#parts.take(`${from} ${to} ${method}`, bytes);
    if (call === null) return;
    if (method === FEED) this.#feed(from, call);
    else this.#session(from, to, call);
  }

  /** Yields the partition's ISR change requests, newest first. */
  *isrRequestsFor(topicId: string, partition: number): IterableIterator<IsrRequest> {
    for (let i = this.#asks.length - 1; i >= 0; i--) {
      const ask = this.#asks[i];
      if (ask !== undefined && ask.topicId === topicId && ask.partition === partition) yield ask;
    }
  }

  #session(from: number, to: number, bytes: Uint8Array): void {
    const { id, message } = decodeCall<BrokerRequest | ControllerResponse | DrainRequest>(bytes);
    switch (message.kind) {
      case "drain":
        return this.onDrain.emit({ ...message, to });
      case "alter-isr":
        if ("outcomes" in message) {
          for (const outcome of message.outcomes) if (!outcome.ok) this.onRejected.emit({ to, error: outcome.error });
          return;
        }
        for (const end of message.ends ?? []) this.onLeaderlessEnd.emit({ ...end, from });
        for (const change of message.changes) this.#asks.push({ ...change, from });
        if (this.#asks.length > 2 * ASKS_MAX) this.#asks.splice(0, ASKS_MAX);
        return;
      case "refused":
        return this.onRejected.emit({ to, error: message.error });
      case "register":
        this.registering.add(from);
        return this.onRegister.emit({ from, ask: message.broker });
      case "heartbeat":
        if ("ends" in message) {
          const { applied, ends, stopping, hanging } = message;
          this.onHeartbeat.emit({ from, applied, ends, stopping, yields: stopping || hanging === true });
          return;
        }
        this.onHeard.emit({ from, to });
        if (!message.fenced && message.unconfirmed !== true) this.onStands.emit({ from, to });
        return;
      case "registered":
        this.registering.delete(to);
        this.onSession.emit({ from, to });
        this.onHeard.emit({ from, to });
        if (message.epoch === undefined) return; // with ZooKeeper a broker knows its epoch before it registers
        this.onRegistered.emit({ to, epoch: message.epoch });
        if (!message.fenced) this.onStands.emit({ from, to });
        return this.onResponse.emit({ from, to, position: Number(message.epoch) });
      case "producer-ids":
        if ("first" in message) this.onProducerIds.emit({ from, to, first: message.first, count: message.count });
        return;
      case "admin":
        if (!("position" in message)) return;
        for (const { error } of message.reply.results) if (error !== "NONE") this.onAdminError.emit(error);
        return this.onResponse.emit({ from, to, position: Number(message.position) });
      case "confirm":
        if (!("ok" in message)) return this.onConfirm.emit({ broker: from, controller: to, call: id, stands: null });
        if (message.ok) this.onStands.emit({ from, to });
        return this.onConfirm.emit({ broker: to, controller: from, call: id, stands: message.ok });
    }
  }

  #feed(by: number, bytes: Uint8Array): void {
    const { message } = decodeCall<FeedMessage | FeedRequest>(bytes);
    if (message.kind === "follow") return;
    if (message.kind !== "batches") return this.onFed.emit({ by, position: Number(message.position), bytes: null });
    for (const { position, bytes: batch } of message.batches)
      this.onFed.emit({ by, position: Number(position), bytes: batch });
  }
}
