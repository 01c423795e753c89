/** The options with which `copy` and `export` read users from Kafka's metadata. The readers are loaded on demand. */
import { UsageError, UserError } from "../../client/cluster/errors.js";
import { commaList } from "../../platform/format/lists.js";
import type { StoredUsers } from "../../tools/access/import-scram-credentials.js";
import type { Command } from "../command.js";

export interface StoredUsersOptions {
  readonly usersFrom?: string;
  readonly zookeeperData?: readonly string[];
}

/** @param what the start of the help text, which describes what the command does with the users */
export function storedUsersOptions(command: Command, what: string): Command {
  return command
    .option(
      "--users-from <metadata>",
      `${what}, read from Kafka's metadata: the directory that contains __cluster_metadata-0, or ZooKeeper's host:port/chroot`,
    )
    .option(
      "--zookeeper-data <dir,...>",
      "With --users-from: read ZooKeeper's dataDir and dataLogDir instead of a running server",
      commaList,
    );
}

/** @returns null without --users-from. @throws UserError */
export async function storedUsersOf({ usersFrom, zookeeperData }: StoredUsersOptions): Promise<StoredUsers | null> {
  if (usersFrom === undefined && zookeeperData !== undefined)
    throw new UsageError("--zookeeper-data requires --users-from");
  if (usersFrom === undefined) return null;
  const { inWorld } = await import("../run-cluster-command.js");
  const { readStoredUsers } = await import("../../tools/takeover/read-kafka-scram-users.js");
  const { TakeoverRejected } = await import("../../tools/takeover/types.js");
  return inWorld((world) => readStoredUsers(world, { usersFrom, zookeeperData })).catch((error: unknown) => {
    throw error instanceof TakeoverRejected
      ? new UserError(
          `cannot read the users: ${error.message}\n  omit --users-from to run the rest of the command without them`,
        )
      : error;
  });
}
