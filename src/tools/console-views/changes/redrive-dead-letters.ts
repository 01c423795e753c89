/**
 * Lists and redrives a share group's dead letters, as `kontiki dead-letters` does. The plan stores the previewed end
 * offsets, so later dead letters are left for the next redrive.
 */
import { counted, thousands } from "../../../platform/base/plurals.js";
import { someNames } from "../../../platform/format/lists.js";
import type { Applied, Preview, RedriveLetters } from "../../../protocol/reports/console-change-forms.js";
import type { DeadLettersView } from "../../../protocol/reports/dead-letter-view-types.js";
import type { KafkaClient } from "../../../client/cluster/kafka-client.js";
import { wholeNumber } from "../../common/parse-option-values.js";
import { deadLetterTopic, withDeadLetterTopic } from "../../dead-letters/dead-letter-topic.js";
import { waitingLetters } from "../../dead-letters/list.js";
import { exceptionsOf, redrive, type Redriven } from "../../dead-letters/redrive.js";
import { typed } from "../form-parsing-helpers.js";
import { checkPreviewed, commandText, digestOf, firstRows, offsetsIn, planWith, sentence } from "./preview.js";
import { permittedTopic } from "./check-topic-permissions.js";

const LISTED_MAX = 100;
/** The maximum length of a failure reason in the list. */
const REASON_MAX = 500;
/** The maximum number of records per redrive, which must complete within one HTTP request. */
const PUT_BACK_MAX = 10_000;
const QUIET = { show: () => undefined, warn: () => undefined };

export async function deadLettersView(client: KafkaClient, group: string): Promise<DeadLettersView> {
  if ((await deadLetterTopic(client, group)) === null) return { topic: null, total: 0, letters: [] };
  const { topic, total, letters } = await waitingLetters(client, group, { max: LISTED_MAX }, QUIET);
  return {
    ...{ topic, total },
    letters: letters.map(({ partition, offset, timestamp, source, deliveryCount, reason, message }) => ({
      ...{ partition, offset, timestamp, source, deliveryCount },
      reason: (reason ?? message)?.slice(0, REASON_MAX) ?? null,
    })),
  };
}

export async function previewRedrive(client: KafkaClient, form: RedriveLetters): Promise<Preview> {
  const { group } = form;
  const ends = await withDeadLetterTopic(client, { group, from: undefined }, ({ ranges }) =>
    Promise.resolve(new Map(ranges.map(({ partition, end }) => [partition, end]))),
  );
  const { tried, plan, to, max } = await planOf(client, form, ends);
  const { putBack, targets, left, warnings } = tried;
  const isNothing = putBack + tried.repeated + tried.gone === 0;
  const rest = left === 0 ? "" : ` ${counted(left, "dead letter")} will remain.`;
  return {
    summary: isNothing
      ? `Group ${group} has no pending dead letters.`
      : `${counted(putBack, "record")} will be redriven${into(targets)}, for group ${group} to process again.${rest}`,
    columns: [],
    ...firstRows([]),
    notes: [...warnings, ...exceptionsOf(tried)].map(sentence),
    command: commandText("dead-letters redrive", group, [
      ["--to", to],
      ["--max", max ?? (left > 0 ? PUT_BACK_MAX : null)],
    ]),
    plan: isNothing ? null : planWith(digestOf(plan), ends),
  };
}

export async function applyRedrive(client: KafkaClient, form: RedriveLetters, previewed: string): Promise<Applied> {
  const { digest, offsets: ends } = offsetsIn(previewed);
  const { options, plan } = await planOf(client, form, ends);
  checkPreviewed(plan, digest, `the dead letters of ${form.group}, or the groups that read their topics, have`);
  const warnings: string[] = [];
  const line = { ...QUIET, warn: (text: string) => void warnings.push(text) };
  const { data: done } = await redrive(client, form.group, { ...options, dryRun: false }, line);
  const notes = [...exceptionsOf(done), ...warnings.filter((one) => !done.warnings.includes(one))];
  const count = `${counted(done.putBack, "record")} ${done.putBack === 1 ? "was" : "were"}`;
  const rest = done.left === 0 ? [] : [`Dead letters still pending: ${thousands(done.left)}.`];
  return { summary: [`${count} redriven${into(done.targets)}.`, ...notes.map(sentence), ...rest].join("\n") };
}

async function planOf(client: KafkaClient, form: RedriveLetters, ends: ReadonlyMap<number, number>) {
  const to = typed("topic", form.to, (name) => name);
  const max = typed("at most", form.max, (text) => wholeNumber(text, [1, PUT_BACK_MAX]));
  // The preview already showed the warnings, and the plan's digest covers them.
  const ask = () => Promise.resolve(true);
  const options = { topics: [], ...(to !== null && { to }), max: max ?? PUT_BACK_MAX, ends, ask };
  const tried: Redriven = (await redrive(client, form.group, { ...options, dryRun: true }, QUIET)).data;
  for (const target of tried.targets) await permittedTopic(client, target, "write", "write to");
  return { tried, options, to, max, plan: [tried, [...ends]] };
}

const into = (targets: readonly string[]): string => (targets.length === 0 ? "" : ` into ${someNames(targets)}`);
