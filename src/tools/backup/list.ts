/** `kontiki backup list`. */
import { counted } from "../../platform/base/plurals.js";
import { table } from "../../platform/base/terminal-table.js";
import { timeText } from "../../platform/format/times.js";
import { someNames } from "../../platform/format/lists.js";
import { sizeText } from "../../platform/format/sizes.js";
import { commandFor, readCatalog } from "./catalog.js";
import { DATA, type Header } from "./manifest.js";
import { byCluster, clusterOf, unwantedIn } from "./retention-policy.js";
import type { Store } from "./store/store.js";

export async function listBackups(store: Store) {
  const { headers, damaged: corrupt, archived } = await readCatalog(store);
  const clusters = [...byCluster(headers).keys()];
  const ofCluster = (cell: string) => (clusters.length > 1 ? [cell] : []);
  const unread = (id: string, why: string) => [id, ...ofCluster("-"), "-", "-", "-", `its manifest is ${why}`];
  const rows = [
    ...headers.map((one) => [
      one.id,
      ...ofCluster(clusterOf(one)),
      timeText(one.pointMs),
      one.topics.length,
      { figure: sizeText(one.bytes) },
      notesOn(one).join("; "),
    ]),
    ...corrupt.map((id) => unread(id, "corrupt")),
    ...archived.map((id) => unread(id, "archived")),
  ];
  const archivedFiles = (await store.list(DATA)).filter(({ archivedIn }) => archivedIn !== undefined).length;
  const lines = [
    rows.length === 0
      ? `${store.location} contains no backup: check that this is the exact location that was passed to "kontiki backup --to"`
      : table(["BACKUP", ...ofCluster("CLUSTER"), "CONSISTENT AT", "TOPICS", "SIZE", "NOTES"], rows),
    ...ofCluster(
      `\nthe backups of a decommissioned cluster are kept until you run ${commandFor(store, "prune", "--remove-cluster CLUSTER")}`,
    ),
    ...(archivedFiles === 0
      ? []
      : [
          `\n${counted(archivedFiles, "data file")} archived: ${commandFor(store, "verify", "--all")} lists the backups that cannot be restored without those files`,
        ]),
  ];
  return { text: lines.join("\n"), data: { backups: headers, damaged: corrupt, archived, archivedFiles, clusters } };
}

function notesOn(header: Header): readonly string[] {
  const { scope, refused: denied = [], warnings } = header;
  const unwanted = unwantedIn(header);
  return [
    ...(scope === null ? [] : [`only ${someNames(scope, 3)}`]),
    ...(unwanted.length === 0 ? [] : [`without ${unwanted.join(", ")}`]),
    ...denied.map(({ part, text }) => (header.without.includes(part) ? `without ${part} (access denied)` : text)),
    ...warnings,
  ];
}
