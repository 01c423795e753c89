/** Creates a container's configured topics and users at startup. Existing topics are left unchanged. */
import { errorMessage } from "../../platform/base/cross-realm-type-checks.js";
import { resultAt } from "../../broker/server/admin-handler-helpers.js";
import { alterSecurity } from "../../broker/server/alter-security.js";
import type { BrokerServices } from "../../broker/server/api-handler-dependencies.js";
import type { NewTopic } from "../../controller/coordination/admin-command-types.js";
import { topicNameFault } from "../../controller/metadata/topic-name.js";
import type { BrokerRole } from "../broker-role.js";
import { SettingsError } from "../settings.js";
import type { Environment } from "./defaults.js";
import { type InitialUser, userAlterations } from "./initial-users.js";

export interface InitialState {
  readonly topics: readonly NewTopic[];
  readonly users: readonly InitialUser[];
}

const RETRY_MS = 500;
const ATTEMPT_MS = 10_000;
/** How long to wait for other brokers, which topics with several replicas require. */
const WAIT_MS = 600_000;
const WARN_EVERY_MS = 30_000;

/** `KAFKA_CREATE_TOPICS=orders:3:1,prices:1:1:compact`, as in wurstmeister's image. @throws SettingsError */
export function topicsToCreate(environment: Environment): readonly NewTopic[] {
  const separator = environment["KAFKA_CREATE_TOPICS_SEPARATOR"] || ",";
  const items = (environment["KAFKA_CREATE_TOPICS"] ?? "").split(/^\$*'?\\n'?$/.test(separator) ? "\n" : separator);
  const topics = items
    .map((item) => item.trim())
    .filter((item) => item !== "")
    .map((item): NewTopic => {
      const [, name = "", partitions = -1, replicas = -1, policy] = TOPIC.exec(item) ?? [];
      if (topicNameFault(name) !== null)
        throw new SettingsError(
          `KAFKA_CREATE_TOPICS: ${item} must have the form NAME:PARTITIONS:REPLICAS, as in orders:3:1 or prices:1:1:compact`,
        );
      const configs = policy === undefined ? [] : [{ name: "cleanup.policy", value: policy }];
      return { name, partitions: Number(partitions), replicationFactor: Number(replicas), assignments: [], configs };
    });
  return [...new Map(topics.map((one) => [one.name, one])).values()];
}

const TOPIC = /^([^:]+)(?::([1-9]\d{0,6})(?::([1-9]\d{0,3})(?::((?:compact|delete)(?:,(?:compact|delete))?))?)?)?$/;

/**
 * Client requests are delayed until the first attempt ends. Otherwise authentication could fail, or a producer could
 * auto-create a topic with the wrong partition count.
 */
export async function createInitialState(broker: BrokerRole, state: InitialState): Promise<void> {
  const { services } = broker;
  const { clock, logger } = services.world;
  const release = broker.holdRequests();
  await new Promise<void>((resolve) => broker.onReady(resolve));
  const beganMs = clock.nowMs();
  let warnedMs = beganMs;
  for (;;) {
    const missing = await attempt(services, state).catch((error: unknown) => [errorMessage(error)]);
    release();
    if (missing.length === 0) return;
    const detail = missing.join("; ");
    if (clock.nowMs() - beganMs > WAIT_MS) return logger.error({ detail }, "initial topics or users were not created");
    if (warnedMs === beganMs || clock.nowMs() - warnedMs >= WARN_EVERY_MS) {
      warnedMs = clock.nowMs();
      logger.warn({ detail }, "initial topics or users are not created yet: retrying");
    }
    await clock.sleep(RETRY_MS);
  }
}

/** @returns a message for each topic or user that could not be created */
async function attempt(services: BrokerServices, state: InitialState): Promise<readonly string[]> {
  const { coordination } = services;
  const users = userAlterations(coordination.image, state.users, services.world.random);
  const outcomes = [...(await alterSecurity(coordination, users))];
  const topics = state.topics.filter(({ name }) => coordination.image.topic(name) === null);
  if (topics.length > 0) {
    const reply = await coordination.admin({ kind: "create-topics", topics, validateOnly: false }, ATTEMPT_MS);
    outcomes.push(...topics.map((_, i) => resultAt(reply, i)));
  }
  const names = [...users, ...topics].map(({ name }) => name);
  return outcomes.flatMap(({ error, message }, i) =>
    error === "NONE" || error === "TOPIC_ALREADY_EXISTS" ? [] : [`${names[i]}: ${message ?? error}`],
  );
}
