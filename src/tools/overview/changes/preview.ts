/** What the previews of changes share. */
import { createHash } from "node:crypto";
import type { Preview } from "../../../protocol/reports/changes.js";
import { commandOn } from "../../common/advice.js";
import { UserError } from "../../../client/cluster/errors.js";
import { quoted } from "../../../platform/format/shell.js";

const ROWS_MAX = 200;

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
    throw new UserError(`nothing was changed, since ${subject} changed after the preview: preview it again`);
}
