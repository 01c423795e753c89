/** Formats node logs as text: one line per important event, with bursts of per-partition events summarized. */
import { oneLine } from "../../base/escape-control-characters.js";
import type { EventName } from "../../world/log-event-names.js";

type Words = { readonly [event in EventName]?: string };

/**
 * The events that are shown, with their text. Warnings and errors are always shown as logged; everything else is only
 * in the nodes' own logs.
 */
const SHOWN: Words = {
  "cluster-founded": "cluster created",
  "controller-elected": "controller elected",
  "voter-added": "voter added",
  "voter-removed": "voter removed",
  "learner-added": "joined as learner",
  "voter-returned": "voter returned",
  "voter-disk-removed": "old disk removed",
  "broker-registered": "broker joined",
  "broker-fenced": "broker fenced",
  "broker-unfenced": "broker unfenced",
  "broker-resumed": "eligible to lead",
  "broker-drained-of-leaders": "leaders moved",
  "broker-disk-stalled": "disk unresponsive",
  "broker-silent": "missed heartbeats",
  "isr-shrank": "isr shrank",
  "isr-grew": "isr grew",
  "corruption-repaired": "records repaired",
  "topic-created": "topic created",
  "topic-deleted": "topic deleted",
  "certificates-renewed": "new certificates",
  "access-denied": "access denied",
  "access-denials-left-out": "more access denied",
  "role-halted": "halted",
  "node-failed": "node failed",
};
const WIDTH = Math.max(...Object.values(SHOWN).map((words) => words.length));
/** Fields that are shown elsewhere in the line, or are not useful to a reader. */
const HIDDEN: ReadonlySet<string> = new Set([
  ...["level", "time", "event", "node", "role", "msg"],
  ...["directory", "epoch", "result"],
]);
/** Events that are the same for all nodes on a machine, so only the first is shown. */
const SHOWN_ONCE: ReadonlySet<unknown> = new Set(["runtime-outdated", "sockets-untuned"] satisfies EventName[]);
/** These events name the voter even if it is the node that logs them. */
const ABOUT_A_VOTER: ReadonlySet<unknown> = new Set([
  "voter-added",
  "voter-removed",
  "voter-returned",
] satisfies EventName[]);
const TOGETHER_MS = 500;

export class NodeLogSummarizer {
  readonly #words: ReadonlyMap<unknown, string>;
  /** The number of suppressed repeats since the first line, by node and message. */
  readonly #more = new Map<string, number>();
  readonly #shownOnce = new Set<unknown>();

  /** @param also further events to show, with their text */
  constructor(
    readonly print: (text: string) => void,
    readonly after: (ms: number, then: () => void) => void,
    also: Words = {},
  ) {
    this.#words = new Map(Object.entries({ ...SHOWN, ...also }));
  }

  /**
   * @param node the node id, or the name of another process
   * @param line a pino JSON line, or plain output
   */
  line(node: number | string, line: string): void {
    const speaker = typeof node === "number" ? `node ${node}` : node;
    let fields: { readonly [name: string]: unknown };
    try {
      fields = JSON.parse(line) as { readonly [name: string]: unknown };
    } catch {
      return this.print(`${speaker}: ${line}\n`);
    }
    if (this.#shownOnce.has(fields["event"])) return;
    if (SHOWN_ONCE.has(fields["event"])) this.#shownOnce.add(fields["event"]);
    const message = String(fields["msg"]);
    const words = this.#words.get(fields["event"]);
    const serious = fields["level"] === "error" || fields["level"] === "warn";
    if (words === undefined && !serious) return;
    const head = `${speaker}: ${words ?? message}`;
    const isAudit = fields["log"] === "access" || fields["log"] === "audit"; // never summarized: these have own limits
    if (!isAudit && ("partition" in fields || "log" in fields) && this.#isMore(head)) return;
    const about =
      words !== undefined && (fields["node"] !== node || ABOUT_A_VOTER.has(fields["event"]))
        ? [`node=${String(fields["node"])}`]
        : []; // if `node` occurs twice, the last value is the event's subject
    const facts = [
      ...about,
      ...Object.entries(fields)
        .filter(([name]) => !HIDDEN.has(name) && !(isAudit && name === "log"))
        .map(([name, value]) => `${name}=${typeof value === "object" ? JSON.stringify(value) : String(value)}`)
        .map(oneLine), // values may contain client-chosen names
    ];
    this.print(
      `${`${String(fields["time"]).slice(11, 23)} ${speaker}: ${(words ?? message).padEnd(WIDTH)}  ${facts.join(" ")}`.trimEnd()}\n`,
    );
  }

  /** Whether to suppress this line. The first event of a burst is shown immediately, and the rest as a count. */
  #isMore(head: string): boolean {
    const more = this.#more.get(head);
    if (more !== undefined) {
      this.#more.set(head, more + 1);
      return true;
    }
    this.#more.set(head, 0);
    this.after(TOGETHER_MS, () => {
      const count = this.#more.get(head) ?? 0;
      this.#more.delete(head);
      if (count > 0) this.print(`             ${head}, and ${count} more like it\n`);
    });
    return false;
  }
}
