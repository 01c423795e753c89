/** Takeover errors that several steps share. */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import { TakeoverRejected, type Rejection, type TakeoverSetup } from "../types.js";

export function rejectTakeover(code: string, message: string): never {
  throw new TakeoverRejected([{ code, message }]);
}

export function rejectIfAny(rejections: readonly Rejection[]): void {
  if (rejections.length > 0) throw new TakeoverRejected(rejections);
}

/** Returns the rejections that `work` fails with, or an empty list if it succeeds. */
export async function rejectionsOf(work: Promise<unknown>): Promise<readonly Rejection[]> {
  try {
    await work;
    return [];
  } catch (error) {
    if (error instanceof TakeoverRejected) return error.refusals;
    throw error;
  }
}

export function rejectOtherCluster(own: string, voter: NodeId, theirs: string): never {
  const message = `this node's log directories belong to cluster ${own}, but node ${voter} belongs to cluster ${theirs}: check the voters' addresses, and the volumes of both nodes`;
  return rejectTakeover("other-cluster", message);
}

/** Prefixes the messages with the node id, for display on other nodes. */
export function ofNode(id: NodeId, rejections: readonly Rejection[]): readonly Rejection[] {
  return rejections.map(({ code, message }) => ({ code, message: `node ${id}: ${message}` }));
}

export function noData({ folders: directories, metadata }: TakeoverSetup): Rejection {
  const paths = (directories.length > 0 ? directories : [metadata]).map(({ from }) => from).join(", ");
  return {
    code: "no-kafka-data",
    message: `found nothing to take over in ${paths}: check that Kafka's volume is mounted, and that log.dirs or kontiki.takeover.from points to the directory with its meta.properties. To create a new cluster, start the node without a takeover`,
  };
}
