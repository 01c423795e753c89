/**
 * AlterConfigs, versions 0-2: replaces all settings of a resource. For old clients; newer ones use
 * IncrementalAlterConfigs. The versions differ in their encoding only.
 *
 * Needs ALTER_CONFIGS on each topic or group, and on the cluster for a broker's settings.
 */
import { handler } from "../api-handler-wrapper.js";
import { alterResources } from "./alter-configs-helpers.js";

export const alterConfigs = handler("AlterConfigs", (services, { resources, validateOnly }, context) =>
  alterResources(
    services,
    context,
    resources,
    ({ resourceName: name, configs }, type) => ({ change: { type, name, configs } }),
    (changes) => ({ kind: "alter-configs", validateOnly, resources: changes }),
  ),
);
