/** Chooses the stored topics that `kontiki tier restore` works on. No I/O. */
import { UserError } from "../../client/cluster/errors.js";
import { groupBy } from "../../platform/base/group-by.js";
import { someNames } from "../../platform/format/lists.js";
import type { StoredPrefix } from "../../client/admin/tier-restore.js";

const clusterOf = ({ prefix }: StoredPrefix) => prefix.slice(0, prefix.indexOf("/"));

/** @param names all topics if empty. @param from a cluster id or a whole prefix. @throws UserError */
export function selectPrefixes(
  all: readonly StoredPrefix[],
  names: readonly string[],
  from?: string,
): readonly StoredPrefix[] {
  const within = all.filter(
    (one) => from === undefined || [one.prefix, clusterOf(one)].includes(from.replace(/\/$/, "")),
  );
  const live = within.filter(({ use }) => use !== "deleted");
  const has = (name: string) => (one: StoredPrefix) =>
    one.isShortened === true ? name.startsWith(one.topic) : name === one.topic;
  const unknown = names.find((name) => !live.some(has(name)));
  if (unknown !== undefined && within.some(has(unknown)))
    throw new UserError(`cannot restore ${unknown}: this cluster has deleted the topic, or disabled its tiering`);
  if (unknown !== undefined || live.length === 0) {
    const others = all.flatMap(({ use, prefix }) => (use === "deleted" ? [] : prefix));
    const advice =
      others.length === 0 ? "check remote.log.storage.url on the brokers" : `it has ${someNames(others, 20)}`;
    throw new UserError(
      `the bucket has no topic ${unknown ?? "to restore"}${from === undefined ? "" : ` under ${from}`}: ${advice}`,
    );
  }
  const chosen = live.filter((one) => names.length === 0 || names.some((name) => has(name)(one)));
  const clusters = groupBy(chosen, clusterOf);
  if (clusters.size > 1 && chosen.some(({ use }) => use === "unused")) {
    const choices = Array.from(
      clusters,
      ([id, its]) => `\n  --from=${id}  (${someNames(its.map(({ topic }) => topic))})`,
    );
    throw new UserError(`the bucket has topics of several clusters: choose one with${choices.join("")}`);
  }
  const byName = groupBy(chosen, (one) => one.topic);
  for (const [topic, same] of byName)
    if (same.length > 1) {
      const choices = same.map(
        ({ prefix, use }) => `\n  --from=${prefix}${use === "used" ? "  (the existing topic)" : ""}`,
      );
      const others = [...byName.keys()].filter((name) => name !== topic);
      if (others.length > 0) choices.push(`\nRestore the other topics separately, by name: ${others.join(" ")}`);
      throw new UserError(
        `the bucket has several topics named ${topic}: compare them with --dry-run, and choose one with${choices.join("")}`,
      );
    }
  return chosen;
}
