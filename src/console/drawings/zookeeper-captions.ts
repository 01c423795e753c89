/**
 * Captions that describe the changes between two states of a cluster in ZooKeeper mode and explain the rule behind
 * each.
 */
import type {
  Znodes,
  ZooKeeperBrokerState,
  ZooKeeperMoment,
  ZooKeeperServer,
} from "../../protocol/reports/quorum-view-types.js";
import type { Caption } from "./caption-text.js";

export function zookeeperCaptions(before: ZooKeeperMoment, moment: ZooKeeperMoment): readonly Caption[] {
  return [
    ...moment.servers.flatMap((is, i) => ofServer(before.servers[i], is)),
    ...(before.znodes === null || moment.znodes === null ? [] : ofZnodes(before.znodes, moment.znodes)),
    ...moment.brokers.flatMap(({ id, state }) => {
      const was = before.brokers.find((one) => one.id === id)?.state ?? null;
      return was === null || state === null ? [] : [...ofConnection(id, was, state, moment), ...ofRole(id, was, state)];
    }),
  ];
}

function ofServer(was: ZooKeeperServer | undefined, { name, mode, zxid }: ZooKeeperServer): readonly Caption[] {
  if (was === undefined || mode === null) return [];
  if (mode === "leader" && was.mode !== "leader")
    return [
      {
        kind: "event",
        text: `Server ${name} leads the ensemble.`,
        lesson:
          "The ensemble has its own election and epoch, separate from the controller\u2019s. Sessions survive this election.",
      },
    ];
  if (mode === "looking" && was.mode !== null && was.mode !== mode)
    return [{ kind: "event", text: `Server ${name} has lost its leader, and disconnects its clients.` }];
  if (mode !== "leader" || zxid === null || zxid.counter === was.zxid?.counter) return [];
  const lesson = "Each change is a transaction with the next zxid, on the disks of a majority of the servers.";
  return [
    { kind: "routine", text: `The ensemble commits transaction ${zxid.counter} of its epoch ${zxid.epoch}.`, lesson },
  ];
}

function ofZnodes(was: Znodes, is: Znodes): readonly Caption[] {
  const captions: Caption[] = [
    ...was.brokers
      .filter((id) => !is.brokers.includes(id))
      .map((id) => ({
        kind: "event" as const,
        text: `/brokers/ids/${id} is deleted: the session of broker ${id} has ended.`,
        lesson:
          "A broken connection does not end a session. A session ends when its client closes it, or when the session timeout expires.",
      })),
    ...is.brokers
      .filter((id) => !was.brokers.includes(id))
      .map((id) => ({
        kind: "event" as const,
        text: `Broker ${id} creates /brokers/ids/${id}.`,
        lesson:
          "That znode is ephemeral: it lives as long as the broker\u2019s session. The controller watches these znodes.",
      })),
  ];
  if (is.controller === was.controller && is.epoch === was.epoch) return captions;
  return [
    ...captions,
    is.controller === null
      ? {
          kind: "election",
          text: "/controller is deleted.",
          lesson:
            "The /controller znode is ephemeral, so it ends with its owner\u2019s session. The registered brokers watch it, and now race to create it.",
        }
      : {
          kind: "election",
          text: `Broker ${is.controller} creates /controller, and raises the epoch to ${is.epoch}.`,
          lesson:
            "There are no votes: the first broker to create the znode wins. ZooKeeper now rejects writes from older epochs.",
        },
  ];
}

function ofConnection(
  id: number,
  was: ZooKeeperBrokerState,
  is: ZooKeeperBrokerState,
  { servers }: ZooKeeperMoment,
): readonly Caption[] {
  if (is.server === was.server) return [];
  if (is.server !== null)
    return [{ kind: "routine", text: `Broker ${id} connects to server ${servers[is.server]?.name ?? ""}.` }];
  const lesson = "The broker keeps its session if it reaches any server before the session timeout.";
  return [{ kind: "event", text: `Broker ${id} has lost its connection to ZooKeeper.`, lesson }];
}

function ofRole(id: number, was: ZooKeeperBrokerState, is: ZooKeeperBrokerState): readonly Caption[] {
  const election = (text: string, lesson: string): Caption[] => [
    { kind: "election", text: `Broker ${id} ${text}.`, lesson },
  ];
  if (is.role === "loading" && was.role !== "loading")
    return election(
      "has won, and reads all metadata from ZooKeeper",
      "A new controller starts without metadata. The time to load it grows with the number of partitions.",
    );
  if (is.role === "controller" && was.role !== "controller")
    return election(
      `is the active controller, in epoch ${is.epoch}`,
      "The controller connects to every registered broker, and sends it the full metadata.",
    );
  if (is.role === "broker" && was.role !== "broker")
    return election(
      "is no longer the controller",
      "A controller resigns when one of its writes fails, its session expires, or it detects that another controller was elected.",
    );
  if (is.role === "broker" && is.epoch > was.epoch)
    return election(
      `follows the controller of epoch ${is.epoch}`,
      "From now on the broker ignores controllers of older epochs.",
    );
  return [];
}
