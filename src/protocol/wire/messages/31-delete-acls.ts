/**
 * DeleteAcls, Kafka protocol key 31. Removes the ACLs that match (KIP-140).
 *
 *   v2  flexible
 *   v3  ACLs for users (KIP-373)
 */
import { array, defaults, int16, int32, int8, nullable, request, response, string, struct } from "../message.js";
import { aclFilter, LITERAL } from "./29-describe-acls.js";

export const DeleteAclsRequest = request({ key: 31, versions: [1, 3], flexibleSince: 2 }, {
  filters: array(struct(aclFilter)),
});

export const DeleteAclsResponse = response({ key: 31, versions: [1, 3], flexibleSince: 2 }, {
  throttleTimeMs: int32(),
  filterResults: array(struct({ // one for each filter, in order
    errorCode: int16(),
    errorMessage: nullable(string()),
    matchingAcls: array(struct({
      errorCode: int16(),
      errorMessage: nullable(string()),
      resourceType: int8(),
      resourceName: string(),
      patternType: defaults(LITERAL, int8()),
      principal: string(),
      host: string(),
      operation: int8(),
      permissionType: int8(),
    })),
  })),
});
