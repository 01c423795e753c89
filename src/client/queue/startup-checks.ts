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
  const { world, settings } = context;
  const { group, from } = settings;
  if (from === null) return;
  const resource = { resourceType: GROUP_RESOURCE, resourceName: group };
  const isSet = async (client: BrokerClient) => (await startSetting(client, context)) === from;
  await brokers.lookUp(async (client) => {
    if (await isSet(client)) return;
    const resources = [{ ...resource, configs: [{ name: RESET, configOperation: 0, value: from }] }];
    const response = await client.request(IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, {
      resources,
    });
    check(response.responses[0], context);
  });
  const waits = [...brokers.metadata.brokers.values()].map(async (address) => {
    let client: BrokerClient | null = null;
    try {
      client = await brokers.open(address, NEWS_MS);
      for (const untilMs = world.clock.nowMs() + NEWS_MS; !(await isSet(client)); await world.clock.sleep(POLL_MS))
        if (world.clock.nowMs() >= untilMs)
          throw new QueueError("unreachable", `a broker has not applied the new ${RESET} yet`);
    } catch (error) {
      throw connectionError(error, addressText(address), settings);
    } finally {
      client?.close();
    }
  });
  await Promise.all(waits);
}

/** The group's `share.auto.offset.reset`, as this broker knows it. */
export async function startSetting(client: BrokerClient, context: Context): Promise<string | null> {
  const resources = [
    { resourceType: GROUP_RESOURCE, resourceName: context.settings.group, configurationKeys: [RESET] },
  ];
  const [result] = (await client.request(DescribeConfigsRequest, DescribeConfigsResponse, { resources })).results;
  check(result, context);
  return result?.configs.find(({ name }) => name === RESET)?.value ?? null;
}

function check(rejection: Rejection | undefined, { settings }: Context): void {
  if (rejection === undefined || rejection.errorCode === 0) return;
  const error = errorName(rejection.errorCode);
  const what = `the "from" option cannot set ${RESET} of group ${settings.group}`;
  if (error === "GROUP_AUTHORIZATION_FAILED")
    throw new QueueError(
      "not-authorized",
      `${what}: this requires the describe-configs and alter-configs permissions on the group. Alternatively, omit "from" and have an administrator run ${commandText("groups alter", settings.group, `--config ${RESET}=${settings.from}`)}`,
    );
  if (error === "INVALID_CONFIG") throw new QueueError("refused", `${what}: ${rejectionText(rejection)}`);
  throw brokerError(rejection, settings, settings.topics);
}
