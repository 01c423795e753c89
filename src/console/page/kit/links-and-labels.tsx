/** Components that display names, amounts and messages from the server. */
import type { Live } from "../../../protocol/reports/common-view-types.js";
import type { PartitionHealth } from "../../../protocol/reports/topic-view-types.js";
import { count } from "./format.js";
import { Command, Notice, type Tone } from "./components.js";
import { groupHref, partitionHref, topicHref } from "./route.js";
import { marked } from "./escaped-text.js";

export const HEALTH_TONES: { readonly [health in PartitionHealth]: Tone } = {
  healthy: "good",
  degraded: "warn",
  impaired: "bad",
  offline: "bad",
};

/** Quotes a group name that is empty or only spaces, both of which are valid. */
export const groupName = (name: string) => (name.trim() === "" ? `“${name}”` : name);

export const GroupLink = ({ name }: { name: string }) => <a href={groupHref(name)}>{marked(groupName(name))}</a>;
export const TopicLink = ({ name }: { name: string }) => <a href={topicHref(name)}>{name}</a>;

export const PartitionLink = ({ topic, partition }: { topic: string; partition: number }) => (
  <a href={partitionHref(topic, partition)}>
    {topic}-{partition}
  </a>
);

export function Amount({ of, as = count }: { of: number | null | undefined; as?: (n: number) => string }) {
  return of === null || of === undefined ? <None /> : <span class={of === 0 ? "muted" : ""}>{as(of)}</span>;
}

export const None = () => <span class="muted">–</span>;

/** Formats numbers as ranges, such as `0–3, 7`. */
export function ranges(numbers: readonly number[]): string {
  const runs: [number, number][] = [];
  for (const n of numbers.toSorted((a, b) => a - b)) {
    const last = runs.at(-1);
    if (last?.[1] === n - 1) last[1] = n;
    else runs.push([n, n]);
  }
  return runs.map(([from, to]) => (from === to ? `${from}` : `${from}${to === from + 1 ? ", " : "–"}${to}`)).join(", ");
}

/** Must not be used on text that begins with a case-sensitive name. */
export const capitalized = (text: string) => `${text.charAt(0).toUpperCase()}${text.slice(1)}`;

/** Renders a message, and adds a copy button to each double-quoted `kontiki` command in it. */
export function Advice({ text }: { text: string }) {
  return (
    <div class="advice">
      {capitalized(text)
        .split(/"(kontiki [^"]*)"/)
        .map((part, i) => (i % 2 === 1 ? <Command text={part} /> : marked(part, { hasLines: true })))}
    </div>
  );
}

export function Gaps({ of }: { of: Live["gaps"] }) {
  return of.length === 0 ? null : <Notice>{of.map(capitalized).join("\n")}</Notice>;
}
