/** Shared helpers for previewing changes in the console. */
import { createHash } from "node:crypto";
import type { Preview } from "../../../protocol/reports/console-change-forms.js";
import { commandOn } from "../../common/suggested-commands.js";
import { UsageError, UserError } from "../../../client/cluster/errors.js";
import { quoted } from "../../../platform/format/shell-quoting.js";

const ROWS_MAX = 200;

/** The confirmation phrase that is the console's equivalent of `--delete-schemas`. */
export const SCHEMAS_CONSENT = "delete schemas";

export function firstRows(rows: readonly (readonly (string | number)[])[]): Pick<Preview, "rows" | "moreRows"> {
  const shown = rows.slice(0, ROWS_MAX).map((row) => row.map(String));
  return { rows: shown, moreRows: rows.length - shown.length };
}

/** @param options a null value omits the option, and true makes it a flag without a value */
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

/** Hashes a plan. The plan is recomputed before it is applied, and must have the same digest. */
export function digestOf(plan: unknown): string {
  return createHash("sha256").update(JSON.stringify(plan)).digest("base64url");
}

/** @throws UserError unless this is the plan that was previewed */
export function checkPreviewed(plan: unknown, digest: string, subject: string): void {
  if (digestOf(plan) !== digest)
    throw new UserError(`nothing was changed, because ${subject} changed after the preview: preview it again`);
}

/**
 * Appends the previewed offset of each partition to a digest, for changes where replanning would find later offsets.
 */
export function planWith(digest: string, offsets: ReadonlyMap<number, number>): string {
  return [digest, ...[...offsets].map(([partition, offset]) => `${partition}=${offset}`)].join(" ");
}

/** Parses the output of `planWith`. @throws UsageError */
export function offsetsIn(plan: string): { readonly digest: string; readonly offsets: ReadonlyMap<number, number> } {
  const [digest = "", ...rest] = plan.split(" ");
  const entries = rest.map((one): [number, number] => {
    const [, partition, offset] = /^(\d{1,9})=(\d{1,16})$/.exec(one) ?? [];
    if (partition === undefined) throw new UsageError("plan: must be the value returned by the preview");
    return [Number(partition), Number(offset)];
  });
  return { digest, offsets: new Map(entries) };
}

/**
 * Turns a command's note into a sentence for the console. The first word is capitalized only if it cannot be a resource
 * name.
 */
export function sentence(note: string): string {
  const isWord = /^(a|cannot|each|every|group|it|not|other|the|these|topic) /.test(note);
  return `${isWord ? note.charAt(0).toUpperCase() : note.charAt(0)}${note.slice(1)}.`;
}
