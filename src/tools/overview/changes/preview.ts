/** What the previews of changes share. */
import { createHash } from "node:crypto";
import type { Preview } from "../../../protocol/reports/changes.js";
import { commandOn } from "../../common/advice.js";
import { UsageError, UserError } from "../../../client/cluster/errors.js";
import { quoted } from "../../../platform/format/shell.js";

const ROWS_MAX = 200;

/** The user types this in place of `--delete-schemas`. */
export const SCHEMAS_CONSENT = "delete schemas";

export function firstRows(rows: readonly (readonly (string | number)[])[]): Pick<Preview, "rows" | "moreRows"> {
  const shown = rows.slice(0, ROWS_MAX).map((row) => row.map(String));
  return { rows: shown, moreRows: rows.length - shown.length };
}

/** @param options null: left out; true: without a value */
export function commandText(
  command: string,
  name: string,
  options: readonly (readonly [option: string, value: string | number | true | null])[],
): string {
  const given = options.flatMap(([option, value]) =>
    value === null ? [] : value === true ? [option] : [option, quoted(String(value))],
  );
  return commandOn(command, name, ...given);
}

/** Stands for a plan that is made again before it is applied. */
export function digestOf(plan: unknown): string {
  return createHash("sha256").update(JSON.stringify(plan)).digest("base64url");
}

/** @throws UserError unless this is the plan that was previewed */
export function checkPreviewed(plan: unknown, digest: string, subject: string): void {
  if (digestOf(plan) !== digest)
    throw new UserError(`nothing was changed, because ${subject} changed after the preview: preview it again`);
}

/** A plan that carries an offset for each partition, where a second look would find later ones. */
export function planWith(digest: string, offsets: ReadonlyMap<number, number>): string {
  return [digest, ...[...offsets].map(([partition, offset]) => `${partition}=${offset}`)].join(" ");
}

/** Reads what `planWith` has made. @throws UsageError */
export function offsetsIn(plan: string): { readonly digest: string; readonly offsets: ReadonlyMap<number, number> } {
  const [digest = "", ...rest] = plan.split(" ");
  const entries = rest.map((one): [number, number] => {
    const [, partition, offset] = /^(\d{1,9})=(\d{1,16})$/.exec(one) ?? [];
    if (partition === undefined) throw new UsageError("plan: must be the value returned by the preview");
    return [Number(partition), Number(offset)];
  });
  return { digest, offsets: new Map(entries) };
}

/** A note of a command, as the page shows it. Only a first word that cannot be a name gets a capital. */
export function sentence(note: string): string {
  const isWord = /^(a|cannot|each|every|group|it|not|other|the|these|topic) /.test(note);
  return `${isWord ? note.charAt(0).toUpperCase() : note.charAt(0)}${note.slice(1)}.`;
}
