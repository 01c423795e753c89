/**
 * IncrementalAlterConfigs, versions 0-1 (KIP-339): sets, deletes, appends to or subtracts from individual settings.
 * Each resource has its own result. The versions differ in their encoding only.
 *
 * Needs ALTER_CONFIGS on each topic or group, and on the cluster for a broker's settings.
 * Not supported: changing broker logger levels.
 */
import type { Outcome } from "../admin-handler-helpers.js";
import { handler } from "../api-handler-wrapper.js";
import { alterResources } from "./alter-configs-helpers.js";

const OPERATIONS = ["set", "delete", "append", "subtract"] as const;
const NAMED_TWICE: Outcome = { error: "INVALID_REQUEST", message: "a setting is specified more than once" };
const UNKNOWN_OPERATION: Outcome = {
  error: "INVALID_REQUEST",
  message: "unknown operation; valid ones are 0 (set), 1 (delete), 2 (append) and 3 (subtract)",
};

export const incrementalAlterConfigs = handler("IncrementalAlterConfigs", (services, request, context) =>
  alterResources(
    services,
    context,
    request.resources,
    ({ resourceName, configs }, type) => {
      if (new Set(configs.map(({ name }) => name)).size !== configs.length) return NAMED_TWICE;
      const operations = configs.flatMap(({ name, configOperation, value }) => {
        const op = OPERATIONS[configOperation];
        return op === undefined ? [] : [{ name, op, value }];
      });
      if (operations.length < configs.length) return UNKNOWN_OPERATION;
      return { change: { type, name: resourceName, operations } };
    },
    (changes) => ({ kind: "incremental-alter-configs", validateOnly: request.validateOnly, resources: changes }),
  ),
);
