/**
 * Renders a schema with line numbers. Changed lines have a sign and a label, so they are identifiable without colour.
 */
import { plural } from "../kit/format.js";
import { Notice } from "../kit/components.js";
import { Text } from "../kit/escaped-text.js";
import { first } from "../records/byte-format-detection.js";
import type { Line } from "./line-diff.js";

/** Rendering limits that keep the browser responsive. */
const DRAWN = { lines: 2_000, letters: 256 << 10, lineLetters: 4_000 };
const SIGNS = { same: " ", removed: "−", added: "+" };

/** @param lines the lines to show, where a number is a count of omitted unchanged lines */
export function Listing({ label, lines }: { label: string; lines: readonly (Line | number)[] }) {
  let letters = 0;
  const drawn = lines
    .slice(0, DRAWN.lines)
    .filter((line) => (letters += Math.min(lengthOf(line), DRAWN.lineLetters)) <= DRAWN.letters);
  const isPart = drawn.length < lines.length || drawn.some((line) => lengthOf(line) > DRAWN.lineLetters);
  return (
    <>
      {isPart && <Notice>The schema is too long to show in full. Save the version to get all of it.</Notice>}
      <ol class="listing mono" aria-label={label}>
        {drawn.map((line) =>
          typeof line === "number" ? <li class="skipped">{plural(line, "unchanged line")}</li> : <Row {...line} />,
        )}
      </ol>
    </>
  );
}

const lengthOf = (line: Line | number) => (typeof line === "number" ? 0 : line.text.length);

function Row({ kind, number, text }: Line) {
  return (
    <li class={kind} data-number={number} data-sign={SIGNS[kind]}>
      {kind !== "same" && <span class="unseen">{kind}: </span>}
      <Text text={text.length > DRAWN.lineLetters ? `${first(text, DRAWN.lineLetters)}…` : text} hasLines />
    </li>
  );
}
