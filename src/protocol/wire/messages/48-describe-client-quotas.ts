/**
 * DescribeClientQuotas, Kafka protocol key 48. Lists the quotas of users, client ids and addresses (KIP-546).
 *
 *   v1  flexible
 */
import { array, bool, float64, int16, int32, int8, nullable, request, response, string, struct } from "../schema.js";

export const DescribeClientQuotasRequest = request({ key: 48, versions: [0, 1], flexibleSince: 1 }, {
  components: array(struct({ // all of them must match
    entityType: string(), // user, client-id or ip
    matchType: int8(), // 0: that name, 1: the default, 2: any
    match: nullable(string()),
  })),
  strict: bool(), // entities with further types do not match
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
