/**
 * DescribeConfigs, versions 1-4: the effective settings and their sources. A broker describes its own settings only.
 *
 *   v3  types (KIP-569)
 *
 * Needs DESCRIBE_CONFIGS on each topic or group, and on the cluster for a broker's settings.
 * Not supported: the documentation text of settings (v3), and broker logger levels.
 */
import { NO_UUID } from "../../../platform/base/branded-id-types.js";
import { CLIENT_METRICS_SETTINGS, clientMetricsValues } from "../../../controller/metadata/client-metrics-settings.js";
import { GROUP_SETTINGS, groupSettingValues } from "../../../controller/metadata/group-settings.js";
import type { SettingValue } from "../../../controller/metadata/setting-layers.js";
import { TOPIC_SETTINGS, topicSettingValues } from "../../../controller/metadata/topic-settings.js";
import { errorFields, type ErrorName } from "../../../protocol/wire/errors.js";
import type {
  DescribeConfigsRequest,
  DescribeConfigsResponse,
} from "../../../protocol/wire/messages/32-describe-configs.js";
import type { Input } from "../../../protocol/wire/message.js";
import { THIS_IS_BROKER } from "../../../platform/base/stable-error-message-phrases.js";
import { configDenial } from "../shared-authorization-checks.js";
import { isTopicName } from "../metadata-response-fields.js";
import { handler } from "../api-handler-wrapper.js";
import type { RequestContext } from "../request-context.js";
import { CONFIG_SOURCE, CONFIG_TYPE, configTypeOf } from "../config-codes.js";
import type { BrokerServices } from "../api-handler-dependencies.js";

type Result = NonNullable<Input<typeof DescribeConfigsResponse>["results"]>[number];
type Config = NonNullable<Result["configs"]>[number];
type Resource = DescribeConfigsRequest["resources"][number];

export const describeConfigs = handler("DescribeConfigs", (services, request, context) => ({
  body: {
    results: request.resources.map((resource) => ({
      resourceType: resource.resourceType,
      resourceName: resource.resourceName,
      ...describe(services, resource, request.includeSynonyms, context),
    })),
  },
}));

function describe(
  { coordination, nodeId, settings }: BrokerServices,
  { resourceType, resourceName: name, configurationKeys: keys }: Resource,
  synonyms: boolean,
  context: RequestContext,
): Result {
  const { image } = coordination;
  const reject = (error: ErrorName, message: string) => errorFields({ error, message });
  const isWanted = (setting: string) => keys === null || keys.length === 0 || keys.includes(setting);
  const type = configTypeOf(resourceType);
  if (type === null) return reject("INVALID_REQUEST", `resource type ${resourceType} has no settings`);
  const denial = configDenial(context, "describe-configs", type, name);
  if (denial !== null) return errorFields(denial);
  switch (type) {
    case "topic": {
      if (!isTopicName(name)) return reject("INVALID_TOPIC_EXCEPTION", `${name} is not a valid topic name`);
      if ((image.topic(name)?.id ?? NO_UUID) === NO_UUID)
        return reject("UNKNOWN_TOPIC_OR_PARTITION", `topic ${name} does not exist`);
      const shown = TOPIC_SETTINGS.filter((setting) => setting.internal !== true && isWanted(setting.name));
      return {
        configs: shown.map((setting) =>
          toConfig(setting, topicSettingValues(image, name, setting, settings.defaults), synonyms),
        ),
      };
    }
    case "broker": {
      const isCluster = name === "";
      if (!isCluster && name !== String(nodeId))
        return reject(
          "INVALID_REQUEST",
          `${THIS_IS_BROKER} ${nodeId}: send the request to broker ${name}, or leave the name empty for the cluster-wide defaults`,
        );
      const configs = settings
        .names()
        .filter(isWanted)
        .flatMap((setting): Config[] => {
          const definition = settings.definition(setting);
          const layers = settings.layers(setting).filter((layer) => !isCluster || layer.source === "cluster");
          if (definition === null || (isCluster && layers.length === 0)) return [];
          return [{ ...toConfig(definition, layers, synonyms), readOnly: definition.update === "read-only" }];
        });
      return { configs };
    }
    case "group": {
      if (name === "") return reject("INVALID_REQUEST", "Group name must not be empty");
      const shown = GROUP_SETTINGS.filter((setting) => isWanted(setting.name));
      return {
        configs: shown.map((setting) =>
          toConfig(setting, groupSettingValues(image, name, setting, settings.defaults), synonyms),
        ),
      };
    }
    case "client-metrics": {
      if (name === "") return reject("INVALID_REQUEST", "Client metrics subscription name must not be empty");
      const shown = CLIENT_METRICS_SETTINGS.filter((setting) => isWanted(setting.name));
      return {
        configs: shown.map((setting) => toConfig(setting, clientMetricsValues(image, name, setting), synonyms)),
      };
    }
  }
}

function toConfig(
  setting: { readonly name: string; readonly type: keyof typeof CONFIG_TYPE },
  layers: readonly SettingValue[],
  synonyms: boolean,
): Config {
  const secret = setting.type === "password";
  const shown = (layer: SettingValue | undefined) => (secret ? null : (layer?.value ?? null));
  const first = layers[0];
  return {
    name: setting.name,
    value: shown(first),
    configSource: CONFIG_SOURCE[first?.source ?? "default"],
    isSensitive: secret,
    synonyms: synonyms
      ? layers.map((layer) => ({ name: layer.name, value: shown(layer), source: CONFIG_SOURCE[layer.source] }))
      : [],
    configType: CONFIG_TYPE[setting.type],
  };
}
