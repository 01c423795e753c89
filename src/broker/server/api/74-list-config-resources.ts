/**
 * ListConfigResources, versions 0-1: lists the resources that DescribeConfigs can describe (KIP-714).
 *
 *   v1  all types of resources (KIP-1142); before that client metrics only
 *
 * Needs DESCRIBE_CONFIGS on the cluster.
 */
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import { errorCode } from "../../../protocol/wire/errors.js";
import { brokersOn } from "../metadata-response-fields.js";
import { handler } from "../api-handler-wrapper.js";
import { RESOURCE_TYPE } from "../config-codes.js";

type Names = (image: MetadataImage, listener: string) => readonly string[];

const BROKER_LOGGER = 8;

/**
 * Groups and client metrics are listed only if they have overrides. All topics and brokers are listed, including fenced
 * brokers.
 */
const LISTS: ReadonlyMap<number, Names> = new Map<number, Names>([
  [RESOURCE_TYPE.group, (image) => image.configured("group")],
  [RESOURCE_TYPE["client-metrics"], (image) => image.configured("client-metrics")],
  [BROKER_LOGGER, () => []], // log levels cannot be set this way
  [
    RESOURCE_TYPE.broker,
    (image, listener) => brokersOn(image, { listener }, { fenced: true }).map((one) => String(one.id)),
  ],
  [RESOURCE_TYPE.topic, (image) => Array.from(image.topics(), (topic) => topic.name)],
]);

export const listConfigResources = handler("ListConfigResources", (services, { resourceTypes }, context) => {
  if (!context.may("describe-configs", "cluster"))
    return { body: { errorCode: errorCode("CLUSTER_AUTHORIZATION_FAILED") } };
  const { version, connection } = context;
  const requested = version === 0 ? [RESOURCE_TYPE["client-metrics"]] : resourceTypes;
  if (!requested.every((type) => LISTS.has(type))) return { body: { errorCode: errorCode("UNSUPPORTED_VERSION") } };
  const wanted = [...LISTS].filter(([type]) => requested.length === 0 || requested.includes(type));
  return {
    body: {
      configResources: wanted.flatMap(([resourceType, names]) =>
        names(services.coordination.image, connection.listener).map((resourceName) => ({
          resourceName,
          resourceType,
        })),
      ),
    },
  };
});
