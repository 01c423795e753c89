/**
 * ListConfigResources, Kafka protocol key 74. Lists resources that have settings (KIP-714, KIP-1142).
 *
 *   v0  known as ListClientMetricsResources, which is all that it lists
 *   v1  other kinds of resources too
 */
import { array, defaults, ignorable, int16, int32, int8, request, response, since, string, struct } from "../message.js";

export const ListConfigResourcesRequest = request({ key: 74, versions: [0, 1], flexibleSince: 0 }, {
  resourceTypes: since(1, array(int8())), // empty: all kinds that can be listed
});

export const ListConfigResourcesResponse = response({ key: 74, versions: [0, 1], flexibleSince: 0 }, {
  throttleTimeMs: int32(),
  errorCode: int16(),
  configResources: array(struct({
    resourceName: string(),
    resourceType: ignorable(since(1, defaults(16, int8()))), // 16: client metrics
  })),
});
