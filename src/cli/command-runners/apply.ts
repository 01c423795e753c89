/** Runs `kontiki apply`, prints its report, and sets the exit code. */
import { NoQuorum } from "../../tools/voters/await-quorum-leader.js";
import { counted } from "../../platform/base/plurals.js";
import { someNames } from "../../platform/format/lists.js";
import { type ClusterFile, problemsText } from "../../tools/cluster-file/cluster-file.js";
import { FILE_MAX_BYTES, loadClusterFiles, type LoadedFile } from "../../tools/cluster-file/load.js";
import { onOutputClosed, pause, print, uptimeMs } from "../../platform/host/process/args-env-stdio.js";
import { commandOn } from "../../tools/common/suggested-commands.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { UserError, Retriable, UsageError } from "../../client/cluster/errors.js";
import { USAGE } from "../command.js";
import { type ClusterOptions, inWorld, show, withCluster } from "../run-cluster-command.js";
import type { RegistryOptions } from "../commands/schema-registry-options.js";
import { withRegistryOf } from "../connect/open-schema-registry.js";
import { isMissingSecretKey, missingSecrets } from "../connect/missing-secrets.js";
import { SettingsError } from "../../node/settings.js";
import { readInput } from "../standard-input.js";
import { confirmation } from "../output/confirm.js";
import { withProgress } from "../output/live-line.js";
import { note, printLine } from "../output/stderr-messages.js";
import { applyFile, type ApplyOptions, type Report } from "../../tools/apply/apply.js";
import { changesTable, subjectOf } from "../../tools/apply/format-planned-changes.js";

const RETRY_MS = 1_000;
const NOTHING = "nothing was changed";

export interface ApplyGiven
  extends
    ClusterOptions,
    RegistryOptions,
    Pick<
      ApplyOptions,
      | "dryRun"
      | "deleteTopics"
      | "pruneAccess"
      | "deleteRecords"
      | "deleteSchemas"
      | "setPasswords"
      | "resetSettings"
      | "throttle"
      | "wait"
    > {
  readonly file: readonly string[];
  readonly recursive?: boolean;
  readonly check?: boolean;
  readonly yes?: boolean;
  readonly brokers?: number;
  readonly timeout: number;
  readonly preflight?: boolean;
}

export async function runApply(given: ApplyGiven): Promise<void> {
  onOutputClosed(() => undefined); // `| head` must not interrupt a partly applied change
  const piped = given.file.includes("-") && { name: "standard input", bytes: await readInput(FILE_MAX_BYTES) };
  const inputs = given.file.map((path) => (path === "-" && piped ? piped : path));
  const loaded = loadClusterFiles(inputs, {
    recursive: given.recursive === true,
    ...(given.preflight === true && { select: withoutPendingUsers }),
  });
  const shown = new Set<string>();
  const showNotes = (notes: readonly string[]) => {
    for (const one of notes) if (!shown.has(one)) note(one);
    for (const one of notes) shown.add(one);
  };
  let isPlanShown = false;
  const onPlan: ApplyOptions["onPlan"] = (changes, notes) => {
    if (given.json !== true) print(`${changesTable(changes)}\n\n`);
    isPlanShown = true;
    showNotes(notes);
  };
  const isWrong = loaded.problems.length > 0;
  const report = isWrong
    ? { ...empty("refused"), problems: loaded.problems, notes: loaded.notes }
    : await reportOf(loaded, given, onPlan);

  const { outcome, changes, undeclared, problems } = report;
  if (given.json !== true && !isPlanShown && changes.length > 0) print(`${changesTable(changes)}\n\n`);
  if (given.json !== true && given.check === true && undeclared.length > 0)
    print(`Not declared in ${loaded.path}:\n${changesTable(undeclared)}\n\n`);
  showNotes(report.notes);
  if (problems.length > 0) printLine(problemsText(loaded.path, problems));
  const isFailure = problems.length > 0 || (given.check === true && (outcome === "planned" || undeclared.length > 0));
  const data = { file: loaded.path, files: loaded.files, ...report };
  await show(given, { text: summaryOf(loaded.path, report), data, exitCode: isWrong ? USAGE : isFailure ? 1 : 0 });
}

/** The upgrade may create the Secret with a new user's password. */
function withoutPendingUsers(file: ClusterFile): ClusterFile {
  const pending = file.users.filter(({ password }) => password?.from === "file" && isMissingSecretKey(password.text));
  for (const { name, password } of pending)
    note(`user ${name}: not checked, because ${password?.text} does not exist yet`);
  return { ...file, users: file.users.filter((user) => !pending.includes(user)) };
}

const empty = (outcome: Report["outcome"]): Report => ({
  outcome,
  changes: [],
  undeclared: [],
  problems: [],
  notes: [],
});

async function reportOf(
  loaded: LoadedFile,
  given: ApplyGiven,
  onPlan: NonNullable<ApplyOptions["onPlan"]>,
): Promise<Report> {
  const { preflight = false, brokers } = given;
  const dryRun = given.dryRun === true || given.check === true || preflight;
  const options = { ...given, dryRun, onPlan, ask: confirmation(given.yes) };
  const applyWith = (client: KafkaClient, registry: Pick<ApplyOptions, "schemaRegistry">) =>
    withProgress((line) =>
      applyFile(client, loaded, {
        ...line,
        ...options,
        ...registry,
        ...(preflight && brokers !== undefined && { plannedBrokers: brokers }),
      }),
    );
  const apply = (client: KafkaClient) =>
    loaded.subjects.length === 0
      ? applyWith(client, {})
      : withRegistryOf(client, given, (schemaRegistry) => applyWith(client, { schemaRegistry }));
  try {
    if (preflight) return await withCluster(given, "write", apply, inWorld).catch(withoutCluster);
    if (brokers !== undefined) await waitForBrokers(given, brokers);
    return await withCluster(given, "write", apply, inWorld);
  } catch (error) {
    throw error instanceof UserError && !(error instanceof NoQuorum) ? error.append(`\n  ${NOTHING}`) : error;
  }
}

/** An unreachable cluster does not fail --preflight, because the upgrade may repair it or grant this command access. */
function withoutCluster(error: unknown): Report {
  const missing = error instanceof SettingsError ? missingSecrets() : null;
  if (missing !== null) return { ...empty("planned"), notes: [`only the file was checked: ${missing}`] };
  if (!(error instanceof UserError) || error instanceof UsageError) throw error;
  const why = error instanceof NoQuorum ? error.why : error.message;
  return { ...empty("planned"), notes: [`only the file was checked: ${why}`] };
}

/** @throws UserError with the most recent failure, after the timeout */
async function waitForBrokers(given: ApplyGiven, count: number): Promise<void> {
  const untilMs = uptimeMs() + given.timeout;
  const readCluster = async (client: KafkaClient) => {
    const up = (await client.metadata([])).brokers.length;
    if (up < count) throw new Retriable(`${up} of ${counted(count, "broker")} ${up === 1 ? "is" : "are"} up`);
  };
  for (let said = ""; ; await pause(RETRY_MS)) {
    try {
      return await withCluster(given, "write", readCluster, inWorld);
    } catch (error) {
      if (!(error instanceof UserError) || error instanceof UsageError || uptimeMs() >= untilMs) throw error;
      const [reason = ""] = error.message.split("\n");
      if (reason !== said) note(`waiting for the cluster: ${reason}`);
      said = reason;
    }
  }
}

export function summaryOf(path: string, report: Report): string {
  const { outcome, undeclared } = report;
  if (undeclared.length === 0) return outcomeText(path, report);
  const names = someNames([...new Set(undeclared.map(subjectOf))]);
  const drift = `the cluster has access that ${path} does not declare: ${names}\n  declare it, or remove it with --prune-access`;
  return outcome === "unchanged" ? `${NOTHING}, but ${drift}` : `${outcomeText(path, report)}\n${drift}`;
}

function outcomeText(path: string, { outcome, changes }: Report): string {
  const all = counted(changes.length, "change");
  switch (outcome) {
    case "unchanged":
      return `the cluster matches ${path}: nothing to change`;
    case "planned":
      return changes.length === 0 ? `${path} is valid` : `${all} to make; ${NOTHING}`;
    case "refused":
      return NOTHING;
    case "applied": {
      const moving = changes.find(({ status }) => status === "moving");
      if (moving === undefined) return `${all} made`;
      return `${all} made; replicas are moving: "${commandOn("topics describe", moving.name)}" shows them`;
    }
    case "failed": {
      const left = changes.filter(({ status }) => status !== "done" && status !== "moving");
      const statuses = new Map<object, string>(left.map((one) => [one, one.status]));
      const advice = left.some(({ status }) => status === "failed")
        ? "Fix the error above, or the failed changes will fail again. Then apply again: only the remaining changes are made"
        : "Changes marked unknown may have been applied. Once the cluster responds, apply again: only the remaining changes are made";
      return `${changes.length - left.length} of ${all} made, ${left.length} left:\n${changesTable(left, (one) => statuses.get(one) ?? "")}\n${advice}`;
    }
  }
}
