/** Formats invariant violations for users who do not know the simulator's notation. */
import { valueOf, type Write } from "../../simulator/oracle/client-operation-history.js";
import type { ObservedLogs } from "../../simulator/oracle/observed-logs.js";
import { RULES } from "../../simulator/oracle/oracle.js";

export interface Violation {
  readonly rule: string;
  readonly text: string;
}

const OUTCOMES: { readonly [outcome in Write["outcome"]]: string } = {
  ok: "acknowledged",
  fail: "rejected",
  info: "outcome unknown",
  open: "no response yet",
};

export function historyViolation(violations: readonly Violation[]): Error & { violations: readonly Violation[] } {
  const paragraphs = violations.map(
    ({ rule, text }) => `${rule}: ${RULES.find(({ name }) => name === rule)?.says}\n  ${text}`,
  );
  const message = [
    "The results that clients observed violate the cluster's guarantees.",
    ...paragraphs,
    "history() lists the client operations and their results. In that list, record W.N is the Nth record of writer W, and the reader (verify) shows the final contents of the log.",
  ].join("\n\n");
  return Object.assign(new Error(message), { name: "HistoryViolation", violations });
}

/** Expands the simulator's shorthand for partitions, records and outcomes. */
export function inWords(text: string, observed: ObservedLogs): string {
  const partitions = new Map(observed.partitions.map((one) => [one.text, one]));
  return text
    .replace(/(?<=^|of |got |committed |shows |generation \d+ )[\w.-]+-\d+(?=[ :,])/g, (name) => {
      const partition = partitions.get(name);
      return partition === undefined ? name : `partition ${partition.index} of topic "${partition.topic}"`;
    })
    .replace(/(holds|held|now|, and|:) (\d+)\.(\d+)(?=[ ,])/g, (all, word: string, writer: string, counter: string) => {
      const write = observed.write(valueOf(Number(writer), Number(counter)));
      return write === null ? all : `${word} record ${writer}.${counter} of client "${write.writer.client}"`;
    })
    .replace(
      /\((\d+) records of (.*?), acks (-?\d), (ok|fail|info|open)/g,
      (_, count: string, client: string, acks: string, outcome: Write["outcome"]) =>
        `(${count} record${count === "1" ? "" : "s"} of client "${client}", acks=${acks === "-1" ? "all" : acks}, ${OUTCOMES[outcome]}`,
    )
    .replace(/acknowledged at (\d+), sent/g, "acknowledged at offset $1, sent")
    .replace(/, \d+-(\d+|Infinity) ms\)/g, ")")
    .replaceAll("sent 1 times", "sent once")
    .replaceAll("foreign bytes", "an unknown record")
    .replaceAll(" in epoch -1", "");
}
