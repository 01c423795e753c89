/** Streams committed metadata to the cluster's nodes. Every controller serves this stream. */
import type { World } from "../../platform/world/world.js";
import type { MetadataStateMachine } from "./metadata-state-machine.js";
import { decodeCall, encodeCall, WireError } from "../coordination/calls/envelope.js";
import { PacedStream } from "../coordination/calls/paced-stream.js";
import { FEED, type FeedRequest } from "../coordination/broker-controller-messages.js";

export function serveFeed(world: World, machine: MetadataStateMachine): void {
  world.rpc.serve(FEED, (transport) => {
    const stream = new PacedStream(world.clock, transport);
    let follower: ReturnType<MetadataStateMachine["publisher"]["follow"]> | null = null;
    stream.onMessage((bytes) => {
      try {
        const { message } = decodeCall<FeedRequest>(bytes);
        const { clusterId } = machine.image;
        const stranger = message.clusterId !== "" && clusterId !== "" && message.clusterId !== clusterId;
        if (message.kind !== "follow" || typeof message.from !== "bigint" || stranger) {
          world.logger.warn(
            { from: stream.remote.host, theirs: message.clusterId, ours: clusterId },
            "metadata request rejected: cluster id does not match",
          );
          return stream.close();
        }
        follower?.close();
        stream.isPaced = message.parts === true;
        follower = machine.publisher.follow(BigInt(message.from), (feed) => stream.send(encodeCall(0, feed)));
      } catch (error) {
        if (!(error instanceof WireError)) throw error;
        stream.close();
      }
    });
    stream.onDrain(() => follower?.pump());
    stream.onEnd(() => follower?.close());
  });
}
