/**
 * AlterConfigs, Kafka protocol key 33. Replaces all settings of a resource; superseded by IncrementalAlterConfigs.
 *
 *   v1  throttling after the response
 *   v2  flexible
 */
import { array, bool, int16, int32, int8, nullable, request, response, string, struct } from "../message.js";

export const AlterConfigsRequest = request({ key: 33, versions: [0, 2], flexibleSince: 2 }, {
  resources: array(struct({
    resourceType: int8(),
    resourceName: string(),
    configs: array(struct({
      name: string(),
      value: nullable(string()), // null: the default
    })),
  })),
  validateOnly: bool(),
});

export const alteredResources = {
  throttleTimeMs: int32(),
  responses: array(struct({
    errorCode: int16(),
    errorMessage: nullable(string()),
    resourceType: int8(),
    resourceName: string(),
  })),
};

export const AlterConfigsResponse = response({ key: 33, versions: [0, 2], flexibleSince: 2 }, alteredResources);
