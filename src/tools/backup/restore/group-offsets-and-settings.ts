/** The offsets and settings of groups in a restore. */
import { groupBy } from "../../../platform/base/group-by.js";
import { ProtocolError } from "../../../protocol/wire/message.js";
import { eachRecord, type RecordView } from "../../../protocol/records/record-reader.js";
import { awaitCoordinator } from "../../copy/await-coordinator.js";
import { isOtherType, offsetsOf } from "../../copy/copy-group-offsets.js";
import type { ClusterClient } from "../../../client/cluster/cluster-client.js";
import { UserError } from "../../../client/cluster/errors.js";
import { addSettings, changeSettings } from "../../groups/settings.js";
import { partitionKey } from "../../../client/cluster/topic-partition.js";
import { forEachConcurrently } from "../throttle.js";
import { type Manifest, OFFSETS_TOPIC, type StoredGroup, type StoredGroupSettings } from "../manifest.js";
import type { Store } from "../store/store.js";
import { describeGroup } from "../../../client/admin/groups.js";
import { type CommittedOffset, decodeOffsetRecord } from "../../../client/admin/committed-offsets.js";
import { restoreAgain } from "./suggested-commands.js";
import type { LocatedRestoreOptions } from "./types.js";
import { committedBatches, cutOf, mayLackKeys } from "./committed-batches.js";

/**
 * Replays the offset commits up to `untilMs`. A transaction's offsets are included if its records are. `isExact` is
 * false if compaction has removed commits, in which case the offsets may be too old.
 */
export async function groupsAt(store: Store, manifest: Manifest, untilMs: number) {
  const ids = new Map(manifest.topics.map(({ name, id }) => [name, id]));
  const offsets = new Map<string, CommittedOffset & { readonly group: string }>();
  const replay = ({ key, value }: RecordView) => {
    const record = decodeOffsetRecord(key, value);
    if (record === null) return;
    const { group, topic, partition, commit } = record;
    const name = `${partition} ${topic} ${group}`;
    if (commit === null || (commit.topicId !== null && commit.topicId !== ids.get(topic))) offsets.delete(name);
    else offsets.set(name, { group, topic, partition, offset: commit.offset, metadata: commit.metadata });
  };
  let isExact = true;
  await forEachConcurrently(
    manifest.logs.filter(({ topic }) => topic === OFFSETS_TOPIC),
    async (log) => {
      const cut = await cutOf(store, log, untilMs);
      isExact &&= !mayLackKeys(cut);
      for await (const { batches } of committedBatches(store, cut, log.start))
        for (const { bytes } of batches)
          for (const record of eachRecord(bytes))
            try {
              replay(record);
            } catch (error) {
              if (!(error instanceof ProtocolError)) throw error; // coordinators skip such a record too
            }
    },
  );
  const groups = [...groupBy([...offsets.values()], (one) => one.group)].map(([group, some]) => ({
    group,
    offsets: some,
  }));
  const shared = manifest.groups.filter(({ type }) => type === "share"); // backups have no share group history
  const others = groups.filter(({ group }) => !shared.some((one) => one.group === group));
  return { groups: [...others, ...shared], isExact };
}

/** @throws UserError if there are groups, and the cluster cannot create the topic for their offsets */
export async function requireCoordinator(
  side: ClusterClient,
  [first]: readonly StoredGroup[],
  options: LocatedRestoreOptions,
  warn: (text: string) => void,
): Promise<void> {
  if (first === undefined) return;
  const command = restoreAgain(options, {
    with: options.with?.filter((part) => part !== "groups"),
    without: [...(options.without ?? []), "groups"],
  });
  const cause = await awaitCoordinator(side, first.group, {
    warn,
    wayOut: `run ${command} to restore without committed offsets`,
  });
  if (cause !== null) throw new UserError(`nothing was restored: ${cause}`);
}

/** Returns the groups that have members in the target. @throws UserError if a group has a different type there */
export async function activeGroups(side: ClusterClient, groups: readonly StoredGroup[]): Promise<readonly string[]> {
  const active: string[] = [];
  await forEachConcurrently(groups, async (stored) => {
    const { group } = stored;
    const there = await side.atCoordinator(group, (at) => describeGroup(at, group));
    if (isOtherType(stored, there))
      throw new UserError(
        `nothing was restored: group ${group} is a share group in the backup or in the cluster, but not in both; delete the group, or use --without groups`,
      );
    if (there.members.length > 0) active.push(group);
  });
  return active.sort();
}

/**
 * - kept: the group has consumed further since an earlier run of this restore
 * - active: the group has members, so its offsets were not changed
 */
export type GroupState = "restored" | "kept" | "active";

/** @param resumed topics that an earlier run had started to restore; their offsets are never rewound */
export async function restoreGroups(side: ClusterClient, groups: readonly StoredGroup[], resumed: ReadonlySet<string>) {
  const states = new Map<string, GroupState>();
  await forEachConcurrently(groups, async (stored) => {
    const { group, offsets } = stored;
    const { read, write } = offsetsOf(stored);
    const state = await side.atCoordinator(group, async (at): Promise<GroupState> => {
      if ((await describeGroup(at, group)).members.length > 0) return "active";
      const own = new Map((await read(at, group)).map((one) => [partitionKey(one), one.offset]));
      const changes = offsets.filter(
        (one) => !resumed.has(one.topic) || (own.get(partitionKey(one)) ?? -1) <= one.offset,
      );
      if (changes.length > 0) await write(at, group, changes);
      return changes.length < offsets.length ? "kept" : "restored";
    });
    states.set(group, state);
  });
  return groups.map(({ group, offsets }) => ({ group, offsets: offsets.length, state: states.get(group) }));
}

/** Keeps settings that a group already has, unless the target is a standby. @returns errors for rejected settings */
export async function restoreGroupSettings(
  side: ClusterClient,
  all: readonly StoredGroupSettings[],
  { standby }: LocatedRestoreOptions,
) {
  const rejections: string[] = [];
  await forEachConcurrently(all, async ({ group, settings }) => {
    const rejection = await side.anyBroker(async (client) =>
      standby === true
        ? ((await changeSettings(client, group, Object.entries(settings)))?.message ?? null)
        : addSettings(client, group, new Map(Object.entries(settings))),
    );
    if (rejection !== null) rejections.push(rejection);
  });
  return rejections.sort();
}
