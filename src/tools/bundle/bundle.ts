/**
 * `kontiki bundle`: collects diagnostics for a support request. The sections are collected concurrently within a fixed
 * timeout, even from an unhealthy cluster. Secrets are redacted from all output.
 */
import { thousands } from "../../platform/base/plurals.js";
import type { EventsView } from "../../platform/base/cluster-event-types.js";
import { describeEvents } from "../../client/admin/broker-diagnostics-and-unregister.js";
import { UserError } from "../../client/cluster/errors.js";
import { faultText, type FaultFormatter } from "../../client/cluster/connection-error-messages.js";
import { KafkaClient } from "../../client/cluster/kafka-client.js";
import { noteDuring, type ProgressLine } from "../common/prompts-and-progress.js";
import type { CommandResult } from "../common/command-result.js";
import { listDisks } from "../disks/list.js";
import { listVoters } from "../voters/list-voters.js";
import {
  explanationsContent,
  type Groups,
  groupsContent,
  groupsOf,
  statusContent,
  statusOf,
} from "./status-and-group-sections.js";
import { eventsContent, topicsContent } from "./topics-and-events.js";
import {
  brokersOf,
  metricsContent,
  type Node,
  reportsOf,
  settingsContent,
  versionsContent,
} from "./per-node-sections.js";
import { scrubbed, scrubbedData } from "./redact-secrets.js";
import { type Asking, type Content, reasonOf, type Section } from "./section-collection-helpers.js";
import type { Bundle } from "./format-support-bundle.js";

/** Applies separately to node events and to partition events. */
const EVENTS_MAX = 500;
const LINES_MAX = 50_000;
/** The grace period after the timeout, in which sections assemble their partial results. */
const WRAP_UP_MS = 250;

const ABOUT = {
  status: "output of kontiki status",
  explanations: "why partitions are unhealthy and groups lag",
  versions: "builds and machines",
  quorum: "output of kontiki voters",
  disks: "output of kontiki disks list",
  topics: "unhealthy topics first, then by size",
  groups: "highest consumer lag first",
  events: "recent events of all nodes, oldest first",
  settings: "broker settings, excluding defaults and secrets",
  metrics: "per node",
} as const;
type Name = keyof typeof ABOUT;

export interface Limits {
  readonly rowsMax: number;
  readonly withinMs: number;
}

export async function collect(
  first: KafkaClient,
  { rowsMax, withinMs }: Limits,
  line: Pick<ProgressLine, "everyMs" | "note">,
): Promise<Bundle> {
  const connectOptions = { ...first.connectOptions, wording: withoutBootstrapAdvice(first.connectOptions.wording) };
  const { clock } = connectOptions;
  const createdAt = new Date(clock.wallMs()).toISOString().replace(/\.\d+/, "");
  const beganMs = clock.nowMs();
  const until = <T>(ms: number, work: Promise<T>) =>
    new Promise<T>((resolve, reject) => {
      const late = () => reject(new UserError(`no response within ${withinMs / 1_000} s (--timeout)`));
      const timer = clock.after(beganMs + ms - clock.nowMs(), late);
      work.then(resolve, reject).finally(() => timer.cancel());
    });
  const asking: Asking = {
    rowsMax,
    inTime: (work) => until(withinMs, work),
    async connected(run, at = first.address) {
      const client = await KafkaClient.connect(connectOptions, [at], withinMs + WRAP_UP_MS);
      return run(client).finally(() => client.close());
    },
  };
  const { contents, summary } = ask(first, asking);
  const open = new Set(contents.keys());
  const sections = [...contents].map(async ([name, content]): Promise<Section> => {
    const failed = (error: unknown): Content => ({ text: "", data: null, missing: [reasonOf(error)] });
    const found = await until(withinMs + WRAP_UP_MS, content).catch(failed);
    open.delete(name);
    return cleaned(first, { name, about: ABOUT[name], missing: [], ...found });
  });
  const waiting = () => (clock.nowMs() - beganMs < 1_000 ? null : `waiting for ${[...open].join(", ")}`);
  const [all, said] = await Promise.all([noteDuring(Promise.all(sections), clock, line, waiting), summary]);
  return { createdAt, summary: scrubbed(said, ownSecrets(first)), sections: all };
}

/** Omits the advice to check the bootstrap address. A broker has already responded, so that address is correct. */
const withoutBootstrapAdvice =
  (wording: FaultFormatter = faultText): FaultFormatter =>
  (fault, aim) =>
    (fault.code === "no-broker" ? fault.attempts : [fault]).map((attempt) => wording(attempt, aim)).join("; ");

function ask(first: KafkaClient, asking: Asking) {
  const { connected, inTime } = asking;
  const status = connected(statusOf);
  const groups = connected((client) => groupsOf(client, asking));
  const events = connected((client) => describeEvents(client, { limit: EVENTS_MAX }));
  const nodes = nodesOf(asking, events);
  const reports = nodes.then((all) => reportsOf(asking, all));
  const unreported = (error: unknown) => ({ found: [], missing: [reasonOf(error)] });
  const orNull = <T>(work: Promise<T>) => inTime(work).catch(() => null);
  const contents = new Map<Name, Promise<Content>>([
    ["status", status.then((found) => statusContent(found, asking))],
    ["explanations", explanationsContent(asking, orNull(status), orNull<Groups>(groups))],
    ["versions", reports.catch(unreported).then((found) => versionsContent(found, first.broker.greeting.features))],
    ["quorum", connected((client) => contentOf((note) => listVoters(client, note)))],
    ["disks", connected((client) => contentOf((note) => listDisks(client, note)))],
    ["topics", connected((client) => topicsContent(client, asking))],
    ["groups", groups.then(groupsContent)],
    ["events", events.then(eventsContent)],
    ["settings", nodes.then((all) => settingsContent(asking, all))],
    ["metrics", reports.then(metricsContent)],
  ]);
  const summary = orNull(status).then((found) => found?.summary ?? "the cluster's health is unknown");
  return { contents, summary };
}

/** Lists all nodes. Controller-only nodes are discovered from the events response, which does not require a quorum. */
async function nodesOf({ connected }: Asking, events: Promise<EventsView | null>): Promise<readonly Node[]> {
  const [brokers, view] = await Promise.all([connected(brokersOf), events.catch(() => null)]);
  const isBroker = (id: number) =>
    brokers.some((one) => one.id === id) || view?.sources.some((one) => one.node === id && one.role === "broker");
  const controllers = (view?.sources ?? []).filter(({ node }) => isBroker(node) !== true);
  return [...brokers, ...controllers.map(({ node: id }) => ({ id, address: null }))].sort((a, b) => a.id - b.id);
}

/** Uses another command's output as a section. The command's notes become the section's `missing` list. */
async function contentOf(command: (note: (text: string) => void) => Promise<CommandResult>): Promise<Content> {
  const missing: string[] = [];
  const { text, data } = await command((note) => missing.push(note));
  return { text, data, missing };
}

function ownSecrets({ connectOptions }: KafkaClient): readonly string[] {
  const login = connectOptions.security?.sasl;
  return login != null && "password" in login ? [login.password] : [];
}

function cleaned(first: KafkaClient, section: Section): Section {
  const own = ownSecrets(first);
  const lines = scrubbed(section.text, own).split("\n");
  const cut = lines.length > LINES_MAX ? [`${thousands(lines.length - LINES_MAX)} more lines omitted`] : [];
  return {
    ...section,
    text: [...lines.slice(0, LINES_MAX), ...cut].join("\n"),
    data: scrubbedData(section.data, own),
    missing: section.missing.map((why) => scrubbed(why, own)),
  };
}
