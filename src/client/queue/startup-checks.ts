/**
 * Before a worker loop joins its group, checks that the cluster supports share groups and that the topics exist, and
 * applies the `from` option.
 */
import type { BrokerClient } from "../connection/broker-client.js";
import { errorName } from "../../protocol/wire/errors.js";
import { DescribeConfigsRequest, DescribeConfigsResponse } from "../../protocol/wire/messages/32-describe-configs.js";
import {
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
} from "../../protocol/wire/messages/44-incremental-alter-configs.js";
import { QUEUE_DEFAULTS } from "../../protocol/wire/queue-defaults.js";
import { ShareFetchRequest } from "../../protocol/wire/messages/78-share-fetch.js";
import { initCodecs } from "../../protocol/records/compression-codecs.js";
import { addressText } from "../../platform/world/host-port-format.js";
import {
  brokerError,
  commandText,
  connectionError,
  isPassing,
  NO_SHARE_GROUPS,
  type Rejection,
  rejectionText,
} from "./error-messages.js";
import type { BrokerConnections } from "./broker-connections.js";
import { type Context, OutageTracker } from "./outage-tracker.js";
import { QueueError } from "./queue-error.js";

/** The first ShareFetch version with lock renewal and a strict record limit. */
const RENEWS_SINCE = 2;
/** How long a new topic or setting may be unknown to some brokers. */
export const NEWS_MS = 2_000;
const POLL_MS = 10;
const GROUP_RESOURCE = 32;
const DYNAMIC_GROUP_CONFIG = 8;
export const RESET = "share.auto.offset.reset";

/** @throws QueueError */
export async function prepare(context: Context, brokers: BrokerConnections): Promise<void> {
  const { world, settings } = context;
  const untilMs = world.clock.nowMs() + settings.connectTimeoutMs;
  const outage = new OutageTracker(context);
  await initCodecs();
  for (;;) {
    try {
      await findTopics(context, brokers);
      return await setStart(context, brokers);
    } catch (error) {
      if (!(error instanceof QueueError) || !isPassing(error) || world.clock.nowMs() >= untilMs) throw error;
      await world.clock.sleep(outage.failed(error));
    }
  }
}

export const missingText = (topic: string): string =>
  `topic ${topic} does not exist; ${commandText("topics create", topic)} creates it`;

async function findTopics({ world: { clock }, settings }: Context, brokers: BrokerConnections): Promise<void> {
  const version = await brokers.lookUp((client) => Promise.resolve(client.versions.newest(ShareFetchRequest)));
  if ((version ?? 0) < RENEWS_SINCE) throw new QueueError("unsupported", NO_SHARE_GROUPS);
  for (const untilMs = clock.nowMs() + NEWS_MS; ; await clock.sleep(5 * POLL_MS)) {
    const [missing] = await brokers.refresh(settings);
    if (missing === undefined) return;
    if (clock.nowMs() >= untilMs) throw new QueueError("unknown-topic", missingText(missing));
  }
}

/**
 * Sets `share.auto.offset.reset` and waits until every broker has applied it, because a leader reads it only at the
 * group's first fetch.
 */
async function setStart(context: Context, brokers: BrokerConnections): Promise<void> {
  const { settings } = context;
  if (settings.from === null) return;
  const wanted = new Map([[RESET, settings.from]]);
  const purpose = { what: `the "from" option cannot set ${RESET}`, otherwise: 'omit "from" and have', wanted };
  const isSet = async (client: BrokerClient) =>
    (await ownSettings(client, context, purpose)).get(RESET) === settings.from;
  await brokers.lookUp(async (client) => {
    if (!(await isSet(client))) await alter(client, context, purpose);
  });
  const waits = [...brokers.metadata.brokers.values()].map(async (address) => {
    let client: BrokerClient | null = null;
    try {
      const opened = (client = await brokers.open(address, NEWS_MS));
      await untilApplied(context, () => isSet(opened));
    } catch (error) {
      throw connectionError(error, addressText(address), settings);
    } finally {
      client?.close();
    }
  });
  await Promise.all(waits);
}

/** Stores those of a queue's defaults for which the group has no value of its own. */
export async function storeDefaults(leader: BrokerClient, context: Context): Promise<void> {
  const what =
    "this broker would skip old jobs and deliver aborted ones, and the worker cannot check or change the settings";
  const purpose = { what, otherwise: "grant only describe-configs and have", wanted: QUEUE_DEFAULTS };
  const missing = async () => {
    const own = await ownSettings(leader, context, purpose);
    return new Map([...QUEUE_DEFAULTS].filter(([name]) => !own.has(name)));
  };
  const wanted = await missing();
  if (wanted.size === 0) return;
  await alter(leader, context, { ...purpose, wanted });
  await untilApplied(context, async () => (await missing()).size === 0);
}

/** The settings to store, and the words for an error. */
interface Purpose {
  readonly wanted: ReadonlyMap<string, string>;
  readonly what: string;
  readonly otherwise: string;
}

async function untilApplied({ world: { clock } }: Context, isApplied: () => Promise<boolean>): Promise<void> {
  for (const untilMs = clock.nowMs() + NEWS_MS; !(await isApplied()); await clock.sleep(POLL_MS))
    if (clock.nowMs() >= untilMs)
      throw new QueueError("unreachable", "a broker has not applied the group's new settings yet");
}

async function alter(client: BrokerClient, context: Context, purpose: Purpose): Promise<void> {
  const configs = [...purpose.wanted].map(([name, value]) => ({ name, configOperation: 0, value }));
  const resources = [{ resourceType: GROUP_RESOURCE, resourceName: context.settings.group, configs }];
  const response = await client.request(IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, { resources });
  check(response.responses[0], context, purpose);
}

/** The wanted settings for which the group has a value of its own, as this broker knows them. */
async function ownSettings(client: BrokerClient, context: Context, purpose: Purpose) {
  const configurationKeys = [...purpose.wanted.keys()];
  const resources = [{ resourceType: GROUP_RESOURCE, resourceName: context.settings.group, configurationKeys }];
  const [result] = (await client.request(DescribeConfigsRequest, DescribeConfigsResponse, { resources })).results;
  check(result, context, purpose);
  const own = result?.configs.filter(({ configSource }) => configSource === DYNAMIC_GROUP_CONFIG) ?? [];
  return new Map(own.map(({ name, value }) => [name, value]));
}

/** The group's own `share.auto.offset.reset`, or null if it has none. */
export async function startSetting(client: BrokerClient, context: Context): Promise<string | null> {
  const purpose = { what: `cannot read ${RESET}`, otherwise: "have", wanted: QUEUE_DEFAULTS };
  return (await ownSettings(client, context, purpose)).get(RESET) ?? null;
}

function check(rejection: Rejection | undefined, { settings }: Context, purpose: Purpose): void {
  if (rejection === undefined || rejection.errorCode === 0) return;
  const error = errorName(rejection.errorCode);
  const what = `${purpose.what} of group ${settings.group}`;
  const options = [...purpose.wanted].map(([name, value]) => `--config ${name}=${value}`).join(" ");
  if (error === "GROUP_AUTHORIZATION_FAILED")
    throw new QueueError(
      "not-authorized",
      `${what}: this requires the describe-configs and alter-configs permissions on the group. Alternatively, ${purpose.otherwise} an administrator run ${commandText("groups alter", settings.group, options)}`,
    );
  if (error === "INVALID_CONFIG") throw new QueueError("refused", `${what}: ${rejectionText(rejection)}`);
  throw brokerError(rejection, settings, settings.topics);
}
