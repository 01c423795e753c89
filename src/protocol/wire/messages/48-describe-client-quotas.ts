/**
 * DescribeClientQuotas, Kafka protocol key 48. Lists the quotas of users, client ids and addresses (KIP-546).
 *
 *   v1  flexible
 */
import { array, bool, float64, int16, int32, int8, nullable, request, response, string, struct } from "../message.js";

export const DescribeClientQuotasRequest = request({ key: 48, versions: [0, 1], flexibleSince: 1 }, {
  components: array(struct({ // all of them must match
    entityType: string(), // user, client-id or ip
    matchType: int8(), // 0: exact name, 1: the default entity, 2: any name
    match: nullable(string()),
  })),
  strict: bool(), // excludes entities that have additional entity types
});

export const DescribeClientQuotasResponse = response({ key: 48, versions: [0, 1], flexibleSince: 1 }, {
  throttleTimeMs: int32(),
  errorCode: int16(),
  errorMessage: nullable(string()),
  entries: nullable(array(struct({
    entity: array(struct({
      entityType: string(),
      entityName: nullable(string()), // null: the default
    })),
    values: array(struct({
      key: string(),
      value: float64(),
    })),
  }))),
});
