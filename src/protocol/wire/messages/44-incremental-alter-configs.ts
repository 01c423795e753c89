/**
 * IncrementalAlterConfigs, Kafka protocol key 44. Sets, removes and amends single settings (KIP-339).
 *
 *   v1  flexible
 */
import { array, bool, int8, nullable, request, response, string, struct } from "../message.js";
import { alteredResources } from "./33-alter-configs.js";

export const IncrementalAlterConfigsRequest = request({ key: 44, versions: [0, 1], flexibleSince: 1 }, {
  resources: array(struct({
    resourceType: int8(),
    resourceName: string(),
    configs: array(struct({
      name: string(),
      configOperation: int8(), // 0: set, 1: delete, 2: append, 3: subtract
      value: nullable(string()),
    })),
  })),
  validateOnly: bool(),
});

export const IncrementalAlterConfigsResponse = response({ key: 44, versions: [0, 1], flexibleSince: 1 }, alteredResources);
