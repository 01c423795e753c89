/**
 * `kontiki dead-letters redrive`: republishes a group's dead-lettered records to their source topics or to another
 * topic.
 */
import { counted, thousands } from "../../platform/base/plurals.js";
import { someNames } from "../../platform/format/lists.js";
import { describeShareGroupOffsets } from "../../client/admin/share-groups.js";
import { withCoordinator } from "../../client/cluster/cluster-client.js";
import { nullOnError, UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";
import { commandOn } from "../common/suggested-commands.js";
import type { Ask, ProgressLine } from "../common/prompts-and-progress.js";
import type { CommandResult } from "../common/command-result.js";
import { dismiss } from "./dismiss.js";
import { withDeadLetterTopic } from "./dead-letter-topic.js";
import { OriginalRecords } from "./original-records.js";
import { type Choice, planRedrive } from "./plan-redrive.js";
import { Republisher, Tally } from "./republish.js";

const NAMED_LOST = 5;

export interface RedriveOptions extends Choice {
  readonly from?: string;
  readonly max?: number;
  /** End offsets by dead-letter partition, from an earlier preview. Later dead letters are left for the next run. */
  readonly ends?: ReadonlyMap<number, number>;
  readonly dryRun: boolean;
  /** The confirmation prompt. Called only if there are warnings. */
  readonly ask: Ask;
}

/** The output of `--json`. */
export interface Redriven extends Omit<Tally, "letters" | "records"> {
  readonly group: string;
  readonly topic: string;
  readonly dryRun: boolean;
  readonly targets: readonly string[];
  /** The number of dead letters left for the next run. */
  readonly left: number;
  readonly warnings: readonly string[];
}

/** Exits with 1 if any record could not be recovered. */
export async function redrive(
  client: KafkaClient,
  group: string,
  options: RedriveOptions,
  line: Pick<ProgressLine, "show" | "warn">,
): Promise<CommandResult & { readonly data: Redriven }> {
  const { from, to, ends, max = Infinity, dryRun } = options;
  // Read the counters before the dead-letter topic's end offsets, so that every counted record is covered by this run.
  const before = dryRun
    ? null
    : await nullOnError(withCoordinator(client, group, (at) => describeShareGroupOffsets(at, group)));
  return withDeadLetterTopic(client, { group, from, ends }, async (box) => {
    const plan = await planRedrive(box, options, line);
    const { warnings } = plan;
    const total = [...plan.waiting.values()].reduce((sum, count) => sum + count, 0);
    const warned = warnings.map((one) => `note: ${one}`);
    const question = `Republish ${counted(Math.min(total, max), "dead letter")} of group ${group}?`;
    for (const warning of dryRun ? [] : warnings) line.warn(warning);
    if (!dryRun && warnings.length > 0 && !(await options.ask(question)))
      throw new UserError("nothing was republished");
    const tally = new Tally();
    const onProgress = () => line.show(() => `${thousands(tally.letters)} of ${counted(total, "dead letter")}`);
    const [written, passed] = [new Set<string>(), new Map<string, number>()];
    const run = {
      box,
      plan,
      originals: new OriginalRecords(box.logs),
      tally,
      targets: written,
      passed,
      to,
      max,
      dryRun,
      onProgress,
    };
    const republish = async () => {
      for (const range of box.ranges) if (tally.records < max) await new Republisher(run, range).all();
    };
    try {
      if (total > 0)
        await (dryRun ? republish() : box.progress.exclusively(`run-${(await box.logs.producer()).id}`, republish));
    } catch (error) {
      if (error instanceof UserError && !dryRun) error.append("\nRun the command again to resume.");
      throw error;
    }
    const left = Math.max(0, total - tally.letters);
    const isAll = left === 0 && from === undefined && !box.hasLater;
    try {
      await dismiss(client, group, before ?? [], (where, { lettered }) => ({
        lettered: isAll ? lettered : Math.min(lettered, passed.get(partitionKey(where)) ?? 0),
        dropped: 0,
      }));
    } catch (error) {
      if (!(error instanceof UserError)) throw error;
      line.warn(
        `these records are reported as discarded until you run "${commandOn("dead-letters dismiss", group)}": ${error.message}`,
      );
    }
    const targets = [...plan.targets.keys()].filter((one) => written.has(one));
    const data = { group, topic: box.topic, dryRun, targets, ...tally, left, warnings };
    const lines =
      total === 0 ? [`no dead letters of group ${group} are pending in ${box.topic}`] : summary(tally, targets, dryRun);
    if (left > 0) lines.push(`${counted(left, "dead letter")} left for the next run`);
    return { text: [...lines, ...(dryRun ? warned : [])].join("\n"), data, exitCode: tally.gone > 0 ? 1 : 0 };
  });
}

function summary(tally: Tally, targets: readonly string[], dryRun: boolean): string[] {
  const into = targets.length === 0 ? "" : ` to ${someNames(targets)}`;
  return [
    `${dryRun ? "would republish" : "republished"} ${counted(tally.putBack, "record")}${into}`,
    ...exceptionsOf(tally),
  ];
}

/** Describes the dead letters that were skipped, lost, or republished without headers. */
export function exceptionsOf({
  fromCopy,
  repeated,
  passedOver,
  gone,
  goneRecords,
}: Omit<Tally, "letters" | "records">): string[] {
  const shown = goneRecords.slice(0, NAMED_LOST).map((one) => `${partitionKey(one)}@${one.offset}`);
  const lost = shown.join(", ") + (gone > shown.length ? ` and ${thousands(gone - shown.length)} more` : "");
  const notes: readonly (readonly [number, string])[] = [
    [
      fromCopy,
      `${counted(fromCopy, "record")} recovered from the dead-letter copy, without headers: the original is no longer in the source topic`,
    ],
    [repeated, `${counted(repeated, "dead letter")} skipped: the record was already republished`],
    [passedOver, `${counted(passedOver, "dead letter")} of other topics skipped`],
    [gone, `${counted(gone, "record")} lost, because neither the source topic nor the dead letter has a copy: ${lost}`],
  ];
  return notes.flatMap(([count, text]) => (count > 0 ? [text] : []));
}
