/**
 * DescribeAcls, Kafka protocol key 29. Lists ACLs (KIP-140).
 *
 *   v2  flexible
 *   v3  ACLs for users (KIP-373)
 */
import { array, defaults, int16, int32, int8, nullable, request, response, string, struct, type Infer } from "../message.js";

export const LITERAL = 3;

export const aclFilter = {
  resourceTypeFilter: int8(),
  resourceNameFilter: nullable(string()), // null: any
  patternTypeFilter: defaults(LITERAL, int8()),
  principalFilter: nullable(string()), // null: any
  hostFilter: nullable(string()), // null: any
  operation: int8(),
  permissionType: int8(),
};

export const DescribeAclsRequest = request({ key: 29, versions: [1, 3], flexibleSince: 2 }, aclFilter);
export type DescribeAclsRequest = Infer<typeof DescribeAclsRequest>;

export const DescribeAclsResponse = response({ key: 29, versions: [1, 3], flexibleSince: 2 }, {
  throttleTimeMs: int32(),
  errorCode: int16(),
  errorMessage: nullable(string()),
  resources: array(struct({
    resourceType: int8(),
    resourceName: string(),
    patternType: defaults(LITERAL, int8()),
    acls: array(struct({
      principal: string(),
      host: string(),
      operation: int8(),
      permissionType: int8(),
    })),
  })),
});
