/**
 * Shared by AlterConfigs and IncrementalAlterConfigs: validates the resources, and sends the changes of the valid ones
 * to the controller.
 */
import type { AdminCommand } from "../../../controller/coordination/admin-command-types.js";
import type { ConfigType } from "../../../controller/metadata/image-interfaces.js";
import { topicNameFault } from "../../../controller/metadata/topic-name.js";
import { errorFields } from "../../../protocol/wire/errors.js";
import { configDenial } from "../shared-authorization-checks.js";
import { alterEach, resultAt, splitDuplicates, type Outcome, type ValidatedChange } from "../admin-handler-helpers.js";
import type { RequestContext } from "../request-context.js";
import { configTypeOf } from "../config-codes.js";
import type { BrokerServices } from "../api-handler-dependencies.js";
import { wrongMatch } from "../telemetry/subscriptions.js";

interface Resource {
  readonly resourceType: number;
  readonly resourceName: string;
  readonly configs: readonly { readonly name: string; readonly value: string | null }[];
}

const DEADLINE_MS = 30_000;
const DUPLICATE: Outcome = { error: "INVALID_REQUEST", message: "Each resource must appear at most once." };

/** Rejects a resource that appears twice, because the intended change is ambiguous. */
export async function alterResources<R extends Resource, Change>(
  { coordination }: BrokerServices,
  context: RequestContext,
  resources: readonly R[],
  changeOf: (resource: R, type: ConfigType) => ValidatedChange<Change>,
  command: (changes: readonly Change[]) => AdminCommand,
) {
  const keyOf = (one: R) => `${one.resourceType}/${one.resourceName}`;
  const duplicates = new Set(splitDuplicates(resources, keyOf).duplicates);
  const validated = resources.map((resource) => {
    const type = duplicates.has(keyOf(resource)) ? DUPLICATE : typeOf(context, resource);
    return [resource, typeof type === "string" ? changeOf(resource, type) : type] as const;
  });
  const altered = await alterEach(validated, async (changes) => {
    const reply = await coordination.admin(command(changes), DEADLINE_MS);
    return changes.map((_, i) => resultAt(reply, i));
  });
  const responses = altered.map(([{ resourceType, resourceName }, outcome]) => ({
    resourceType,
    resourceName,
    ...errorFields(outcome),
  }));
  return { body: { responses } };
}

/** Returns the type of a valid resource, or the error. */
function typeOf(context: RequestContext, { resourceType, resourceName, configs }: Resource): ConfigType | Outcome {
  const type = configTypeOf(resourceType);
  if (type === null)
    return { error: "INVALID_REQUEST", message: `altering resource type ${resourceType} is not supported` };
  const denial = configDenial(context, "alter-configs", type, resourceName);
  if (denial !== null) return denial;
  if (type === "topic" && resourceName === "")
    return { error: "INVALID_REQUEST", message: "Default topic resources are not allowed." };
  if (type === "client-metrics") {
    const wrong = wrongMatch(configs.flatMap(({ name, value }) => (name === "match" ? (value ?? []) : [])).join(","));
    return wrong === null ? type : { error: "INVALID_CONFIG", message: wrong };
  }
  const fault = type === "topic" ? topicNameFault(resourceName) : null;
  return fault === null ? type : { error: "INVALID_TOPIC_EXCEPTION", message: fault };
}
