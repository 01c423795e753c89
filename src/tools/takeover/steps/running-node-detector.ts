/** Detects whether the voters are already running Kontiki. The probes do not change their state. */
import type { ClusterImage } from "../../../controller/metadata/image-implementation.js";
import { MetadataFeedClient } from "../../../controller/quorum/metadata-feed-client.js";
import { decodeEnvelope, METHOD, WireError, type Hello } from "../../../controller/raft/wire.js";
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import { named } from "../../../platform/format/lists.js";
import { dialOnce } from "../../../platform/world/tcp-port-probe.js";
import { whileProgressing } from "../../../platform/world/progress-timeout.js";
import { within } from "../../../platform/world/promise-timeout.js";
import type { World } from "../../../platform/world/world.js";
import type { Voter } from "../types.js";

const HELLO_MAX_MS = 5_000;

export class RunningNodeDetector {
  /** The handshake of a running voter that belongs to a cluster, once one is found. */
  found: Hello | null = null;
  /** Voters whose port accepts connections. */
  readonly #occupied = new Set<NodeId>();
  #probe: Promise<void> | null = null;
  #round: Promise<void> | null = null;

  /** @param voters without this node */
  constructor(
    readonly world: World,
    readonly voters: readonly Voter[],
  ) {}

  /**
   * Returns a hint about awaited nodes whose port is open although their takeover does not respond, which means that
   * another program is using the port. Each call starts a probe whose result a later call reports.
   */
  occupiedText(awaited: readonly NodeId[]): string {
    const dial = async (voter: Voter) => {
      if ((await dialOnce(this.world.network, voter, HELLO_MAX_MS)) === null) this.#occupied.add(voter.id);
      else this.#occupied.delete(voter.id);
    };
    if (this.#probe === null) {
      const dials = this.voters.filter(({ id }) => awaited.includes(id)).map(dial);
      this.#probe = Promise.all(dials).then(() => void (this.#probe = null));
      this.world.own(this.#probe, "probing the voters' ports");
    }
    const ids = awaited.filter((id) => this.#occupied.has(id));
    if (ids.length === 0) return "";
    return `. Kafka is probably still running on ${named("node", ids)}, whose controller port is open: stop Kafka on every node`;
  }

  /** Probes each voter once, unless a probe is already in progress. */
  check(): Promise<void> {
    const ask = async (voter: Voter) => {
      const hello = await helloOf(this.world, voter);
      if (hello?.nodeId === voter.id && hello.clusterId !== "") this.found ??= hello;
    };
    return (this.#round ??= Promise.all(this.voters.map(ask)).then(() => void (this.#round = null)));
  }
}

/** A running voter sends its handshake to any client that opens a Raft stream. */
async function helloOf({ rpc, clock }: World, voter: Voter): Promise<Hello | null> {
  const stream = rpc.open(voter, METHOD);
  const greeted = new Promise<Hello | null>((resolve) => {
    stream.onMessage((bytes) => resolve(helloIn(bytes)));
    stream.onDrain(() => undefined);
    stream.onEnd(() => resolve(null));
  });
  const hello = await within(clock, HELLO_MAX_MS, greeted, null);
  stream.close();
  return hello;
}

function helloIn(bytes: Uint8Array): Hello | null {
  try {
    const envelope = decodeEnvelope(bytes);
    return "hello" in envelope ? envelope.hello : null;
  } catch (error) {
    if (error instanceof WireError) return null;
    throw error;
  }
}

/** Fetches the cluster's metadata from the first voter that has any. @returns null after `maxMs` without progress */
export async function imageOf(world: World, voters: readonly Voter[], maxMs: number): Promise<ClusterImage | null> {
  let resolve: (image: ClusterImage) => void = () => undefined;
  const arrived = new Promise<ClusterImage>((given) => (resolve = given));
  const onImage = (image: ClusterImage) => (image.clusterId === "" ? undefined : resolve(image));
  const feeds = voters.map((voter) => new MetadataFeedClient(world, () => [voter], onImage));
  for (const feed of feeds) feed.start();
  const progressMs = () => Math.max(...feeds.map(({ receivedMs }) => receivedMs));
  const image = await whileProgressing(world.clock, maxMs, progressMs, arrived);
  for (const feed of feeds) feed.close();
  return image;
}
