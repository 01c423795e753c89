/**
 * `kontiki apply`: reads the cluster state, then plans, validates, prints and executes the changes, and waits until
 * they are visible.
 */
import { counted } from "../../platform/base/plurals.js";
import { someNames } from "../../platform/format/lists.js";
import { type ClusterClient, withClusterClient } from "../../client/cluster/cluster-client.js";
import { nullOnError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { clusterTransport } from "../../client/schemas/cluster-transport.js";
import { RegistryClient } from "../../client/schemas/registry-client.js";
import { SCHEMAS_TOPIC } from "../../protocol/schemas/schemas-topic-name.js";
import { takesHashes, usersOf } from "../access/import-scram-credentials.js";
import {
  ACCESS_SECTIONS,
  type ClusterFile,
  hashesOf,
  type Problem,
  type WantedGroup,
  type WantedSetting,
} from "../cluster-file/cluster-file.js";
import { changesDefaultRetention, risksOf } from "../cluster-file/topics-risking-data-loss.js";
import type { LoadedFile } from "../cluster-file/load.js";
import { located } from "../cluster-file/source-locations.js";
import { type Change, passwordAdvice, type Plan, planChanges } from "../cluster-file/plan-cluster-changes.js";
import { declares, isRevocation, undeclaredAccess } from "../cluster-file/undeclared-access.js";
import { undeclaredSettingsNotes, withSettingsReset } from "../cluster-file/undeclared-settings.js";
import { commandOn } from "../common/suggested-commands.js";
import { lossTable } from "../common/topic-deletion-record-counts.js";
import { readBack } from "../common/read-back.js";
import type { Ask } from "../common/prompts-and-progress.js";
import { type SchemaConsent, withSchemaAdvice } from "../common/schemas-topic-deletion-guard.js";
import type { ReassignOptions } from "../reassign/reassign.js";
import { executePlan, type Status, validate } from "./execute-plan.js";
import { type Interest, observe, type Observed } from "./read-cluster-state.js";
import { compareHashes, comparePasswords } from "./compare-credentials.js";
import { checkLockout } from "./lockout-checks.js";
import { lossesOf, misspellings, schemaLossOf, splitKeyWarnings, withRecordCounts } from "./records-at-risk.js";
import type { SchemaChanges } from "./apply-and-export-schemas.js";

/** How long to wait for the controller's changes to become visible on the broker. */
const SETTLING = { forMs: 5_000, everyMs: 50 };
const DEAD_LETTERS = "errors.deadletterqueue";

export interface ApplyOptions extends ReassignOptions, SchemaConsent {
  readonly dryRun?: boolean;
  readonly deleteTopics?: boolean;
  /** Removes the users, ACLs and quotas that the file does not declare. */
  readonly pruneAccess?: boolean;
  readonly deleteRecords?: boolean;
  readonly setPasswords?: boolean;
  /** Resets settings that the file omits to their defaults. */
  readonly resetSettings?: boolean;
  /**
   * With `dryRun`: validates for a pending upgrade, after which the cluster has this many brokers and an authorizer.
   */
  readonly plannedBrokers?: number;
  /** Defaults to the cluster's built-in registry. */
  readonly schemaRegistry?: RegistryClient;
  /** Asks the user to confirm deletions. If omitted, a plan that deletes topics or access is rejected. */
  readonly ask?: Ask;
  /** Called before the first change. */
  readonly onPlan?: (changes: readonly Change[], notes: readonly string[]) => void;
}

/** The output of `--json`. */
export interface Report {
  /** "refused": nothing was changed. "failed": each change's `status` shows whether it was applied. */
  readonly outcome: "unchanged" | "planned" | "applied" | "refused" | "failed";
  readonly changes: readonly (Change & { readonly status: Status; readonly file?: string })[];
  /** The users, ACLs and quotas that the file does not declare and that remain, as the changes that remove them. */
  readonly undeclared: readonly Change[];
  readonly problems: readonly Problem[];
  readonly notes: readonly string[];
}

/** @throws UserError only before the first change */
export async function applyFile(client: KafkaClient, loaded: LoadedFile, options: ApplyOptions): Promise<Report> {
  const report = await planAndCarryOut(client, loaded, options);
  return {
    ...report,
    changes: report.changes.map((one) => located(loaded, one)),
    problems: report.problems.map((one) => located(loaded, one)),
  };
}

function planAndCarryOut(client: KafkaClient, loaded: LoadedFile, options: ApplyOptions): Promise<Report> {
  return withClusterClient(client, async (cluster): Promise<Report> => {
    const secrets = { passwords: loaded.passwords, hashes: loaded.file.users.flatMap(hashesOf) };
    const { file, deleted, topicIds, undeclared, ...plan } = await checkedPlan(cluster, loaded, options);
    const schemas = await schemaChanges(cluster, loaded, options);
    const changes = [...schemas.changes, ...plan.changes];
    const problems = [...plan.problems, ...schemas.problems];
    const notes = [...plan.notes, ...schemas.notes];
    const unapplied = (outcome: Report["outcome"], why: readonly Problem[] = problems): Report => {
      const status = outcome === "refused" ? "skipped" : "planned";
      return { outcome, changes: changes.map((one) => ({ ...one, status })), undeclared, problems: why, notes };
    };
    if (problems.length > 0) return unapplied("refused");
    if (changes.length === 0) return unapplied("unchanged");
    if (options.dryRun === true) return unapplied("planned");

    options.onPlan?.(changes, notes);
    const question = `These topics are not in ${loaded.path}, and will be deleted with all their records:\n${lossTable(deleted)}`;
    if (deleted.length > 0 && (await options.ask?.(question)) !== true)
      return unapplied("refused", [
        { line: null, message: `deleting ${counted(deleted.length, "topic")} was not confirmed` },
      ]);
    const revocations = counted(changes.filter(isRevocation).length, "deletion");
    const prompt = `The plan has ${revocations} of users, ACLs or quotas that are not in ${loaded.path}.`;
    if (changes.some(isRevocation) && (await options.ask?.(prompt)) !== true)
      return unapplied("refused", [{ line: null, message: "deleting undeclared access was not confirmed" }]);

    // Register schemas first, so that a topic that requires a schema has one from the start. The exception is a plan
    // that creates `_schemas`, because registering a schema would auto-create that topic.
    const steps = [
      () => schemas.carryOut(),
      () => executePlan(cluster, plan.changes, { ...options, ...secrets, topicIds }),
    ];
    const isTopicFirst = plan.changes.some(({ kind, name }) => kind === "create-topic" && name === SCHEMAS_TOPIC);
    const done = await inTurn(isTopicFirst ? steps.toReversed() : steps);
    const isComplete = done.problems.length === 0;
    const isShown = !isComplete || (await nullOnError(settled(client, file, options))) !== false;
    return {
      outcome: isComplete ? "applied" : "failed",
      changes: changes.map((one) => ({
        ...one,
        status: done.statuses.get(one) ?? "skipped",
      })),
      undeclared,
      problems: done.problems,
      notes: isShown
        ? notes
        : [...notes, "the cluster accepted all changes, but some are not visible yet: use --check to list them"],
    };
  });
}

/** Stops after the first step that has a problem. */
async function inTurn(steps: readonly SchemaChanges["carryOut"][]) {
  const statuses = new Map<Change, Status>();
  for (const step of steps) {
    const done = await step();
    for (const [change, status] of done.statuses) statuses.set(change, status);
    if (done.problems.length > 0) return { statuses, problems: done.problems };
  }
  return { statuses, problems: [] };
}

async function schemaChanges(
  cluster: ClusterClient,
  { subjects }: LoadedFile,
  options: ApplyOptions,
): Promise<SchemaChanges> {
  if (subjects.length === 0)
    return {
      changes: [],
      problems: [],
      notes: [],
      carryOut: () => Promise.resolve({ statuses: new Map(), problems: [] }),
    };
  const { schemaRegistry = new RegistryClient(clusterTransport(cluster)) } = options;
  return (await import("./apply-and-export-schemas.js")).planSchemaChanges(schemaRegistry, subjects);
}

async function checkedPlan(cluster: ClusterClient, loaded: LoadedFile, options: ApplyOptions) {
  const { passwords } = loaded;
  const { pruneAccess = false, deleteRecords = false, setPasswords = false, plannedBrokers = null } = options;
  const named = new Set(loaded.file.topics.map(({ name }) => name));
  const interest = { ...interestOf(loaded.file), readableConfigsOf: (topic: string) => named.has(topic) };
  const configsOf = (topic: string) =>
    interest.configsOf(topic) || (options.resetSettings === true && named.has(topic));
  const state = await observe(cluster.first, { ...interest, configsOf });
  const file = options.resetSettings === true ? withSettingsReset(loaded.file, state) : loaded.file;
  const hashes = file.users.flatMap(hashesOf);
  const matches = setPasswords
    ? new Map([...passwords.keys(), ...usersOf(hashes)].map((user) => [user, "stale"]))
    : new Map([
        ...(await comparePasswords(cluster.first, passwords, state.users)),
        ...(await compareHashes(cluster.first, hashes, state.users)),
      ]);
  const usersWith = (match: string) => [...matches.keys()].filter((user) => matches.get(user) === match);
  const plan = planFor(file, state, options, usersWith("stale"));
  const lockout = await checkLockout(cluster.first, plan.changes, state.acls);
  const { changes, deleted } = await withRecordCounts(cluster, plan.changes);
  const doomed = new Set(deleted.map(({ topic }) => topic));
  const schemaLoss = await schemaLossOf(cluster, file, state);
  if (schemaLoss !== null) doomed.add(SCHEMAS_TOPIC); // schema loss is reported separately, with its own option
  const risks = risksOf(file, state).filter(({ topic }) => !doomed.has(topic));
  const losses = await lossesOf(cluster, risks);
  const unenforced = state.hasAuthorizer || plannedBrokers !== null ? [] : file.acls.slice(0, 1);
  const problems: readonly Problem[] = [
    ...unreadProblems(loaded, options),
    ...(pruneAccess && !ACCESS_SECTIONS.some((name) => declares(file, name))
      ? [{ line: null, message: "--prune-access requires a users, acls or quotas section: for none, write acls: []" }]
      : []),
    ...plan.rejections,
    ...lockout,
    ...(takesHashes(cluster.first) ? [] : hashProblems(file, changes)),
    ...(deleteRecords ? [] : losses).map(({ line, message }) => ({
      line,
      message: `${message}; use --delete-records to allow this`,
    })),
    ...(schemaLoss === null || options.deleteSchemas === true
      ? []
      : [{ ...schemaLoss, message: withSchemaAdvice(schemaLoss.message) }]),
    ...unenforced.map(({ line }) => ({
      line,
      message: "acls: this cluster has no authorizer; set authorizer.class.name on its nodes",
    })),
    ...(await validate(cluster, changes, {
      up: state.brokers,
      planned: plannedBrokers,
      topics: state.topics,
      file,
      isThrottled: options.throttle != null,
    })),
  ];
  const growing = changes.filter(({ kind }) => kind === "add-partitions").map(({ name }) => name);
  const notes = [
    ...loaded.notes,
    ...undeclaredSettingsNotes(file, state),
    ...(await misspellings(cluster, file, deleted)),
    ...(deleteRecords ? losses.map(({ message }) => message) : []),
    ...(schemaLoss !== null && options.deleteSchemas === true ? [schemaLoss.message] : []),
    ...(await splitKeyWarnings(cluster, growing)),
    ...notesOf(file, state, usersWith("unknown")),
  ];
  const undeclared = pruneAccess ? [] : undeclaredAccess(file, state);
  return { file, changes, deleted, undeclared, topicIds: state.topicIds, problems, notes };
}

function planFor(file: ClusterFile, state: Observed, options: ApplyOptions, stale: readonly string[]): Plan {
  const { deleteTopics = false, pruneAccess = false } = options;
  const plan = planChanges(file, state, { deleteTopics, stalePasswords: new Set(stale) });
  return pruneAccess ? { ...plan, changes: [...plan.changes, ...undeclaredAccess(file, state)] } : plan;
}

/** Returns errors for users defined by password hashes. Called only for clusters other than Kontiki. */
function hashProblems({ users }: ClusterFile, changes: readonly Change[]): readonly Problem[] {
  const hashed = new Set(usersOf(users.flatMap(hashesOf)));
  return changes
    .filter(({ kind, name }) => (kind === "create-user" || kind === "set-password") && hashed.has(name))
    .map(({ line, name }) => ({
      line,
      message: `user ${name}: only Kontiki supports passwordHashes; use passwordFrom`,
    }));
}

/** Options that remove everything the files do not list are rejected if any input file was skipped. */
function unreadProblems({ unread }: LoadedFile, options: ApplyOptions): readonly Problem[] {
  const given = {
    "--delete-topics": options.deleteTopics,
    "--prune-access": options.pruneAccess,
    "--reset-settings": options.resetSettings,
  };
  const [option] = Object.entries(given).find(([, isGiven]) => isGiven === true) ?? [];
  if (option === undefined || unread.length === 0) return [];
  const message = `${option} removes anything that the files do not list, but ${someNames(unread)} ${unread.length === 1 ? "was" : "were"} not read: pass only the files to apply to -f, such as DIR/*.yaml`;
  return [{ line: null, message }];
}

function interestOf(file: ClusterFile): Interest {
  const configured = new Set(file.topics.filter(({ config }) => config.length > 0).map(({ name }) => name));
  return {
    configsOf: changesDefaultRetention(file) ? () => true : (name) => configured.has(name),
    groups: file.groups.map(({ name }) => name),
    users: declares(file, "users"),
    acls: declares(file, "acls"),
    quotas: declares(file, "quotas"),
    settings: file.settings.length > 0,
  };
}

function notesOf(file: ClusterFile, state: Observed, uncompared: readonly string[]): readonly string[] {
  const moving = file.topics.map(({ name }) => name).filter((name) => state.topics.get(name)?.isMoving);
  const hidden = file.settings.map(({ name }) => name).filter((name) => state.settings.get(name) === null);
  const hashed = new Set(usersOf(file.users.flatMap(hashesOf)));
  const withoutSecret = file.users.filter(
    ({ name, secret, password }) => secret && !password && !hashed.has(name) && state.users.has(name),
  );
  const about = (names: readonly string[], text: (names: string) => string) =>
    names.length === 0 ? [] : [text(someNames(names))];
  return [
    ...about(
      uncompared.filter((name) => hashed.has(name)),
      (names) =>
        `the password of ${names} was not compared, because this client cannot read the cluster's password hashes: use --set-passwords to set the password anyway`,
    ),
    ...about(
      uncompared.filter((name) => !hashed.has(name)),
      (names) =>
        `the password of ${names} was not compared, because it cannot be tested by authenticating on this listener: use --set-passwords to set the password anyway`,
    ),
    ...withoutSecret
      .slice(0, 1)
      .map(
        (user) =>
          `the password of ${someNames(withoutSecret.map(({ name }) => name))} is not changed; to set it, ${passwordAdvice(user)}`,
      ),
    ...file.groups.flatMap((group) => deadLetterNotes(group, file, state)),
    ...about(hidden, (names) => `${names} was not compared, because the cluster does not return its value`),
    ...about(
      moving,
      (names) =>
        `replicas of ${names} are still being reassigned: check the progress with "${commandOn("topics describe", moving[0] ?? "")}"`,
    ),
  ];
}

/**
 * Warns about unusable dead-letter topics. Brokers accept any topic name in the setting, and then retain the records
 * that they cannot dead-letter.
 */
function deadLetterNotes({ name: group, config }: WantedGroup, file: ClusterFile, state: Observed): readonly string[] {
  const valueOf = (all: readonly WantedSetting[], key: string) => all.find(({ name }) => name === key)?.value ?? null;
  const topic = valueOf(config, `${DEAD_LETTERS}.topic.name`);
  if (topic === null || topic === "") return [];
  const prefix = valueOf(file.settings, `${DEAD_LETTERS}.topic.name.prefix`) ?? "dlq.";
  const wanted = file.topics.find(({ name }) => name === topic);
  const about = `dead letters of group ${group} will not be written to ${topic}`;
  if (!topic.startsWith(prefix))
    return [
      `${about}, whose name does not start with ${prefix}, unless the brokers use a different ${DEAD_LETTERS}.topic.name.prefix`,
    ];
  if (state.topics.has(topic) || valueOf(wanted?.config ?? [], `${DEAD_LETTERS}.group.enable`) === "true") return [];
  return [`${about} until that topic exists with ${DEAD_LETTERS}.group.enable: true`];
}

/** Waits until the changes are visible, so that subsequent commands and clients see them. Returns false on timeout. */
async function settled(client: KafkaClient, file: ClusterFile, options: ApplyOptions): Promise<boolean> {
  const replan = async () => planFor(file, await observe(client, interestOf(file)), options, []);
  const isEmpty = ({ changes, rejections }: Plan) => changes.length + rejections.length === 0;
  return (await readBack(client.connectOptions.clock, SETTLING, replan, isEmpty)).isConfirmed;
}
