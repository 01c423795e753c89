/**
 * CreateAcls, Kafka protocol key 30. Adds ACLs (KIP-140).
 *
 *   v2  flexible
 *   v3  ACLs for users (KIP-373)
 */
import { array, defaults, int16, int32, int8, nullable, request, response, string, struct, type Infer } from "../message.js";
import { LITERAL } from "./29-describe-acls.js";

export const CreateAclsRequest = request({ key: 30, versions: [1, 3], flexibleSince: 2 }, {
  creations: array(struct({
    resourceType: int8(),
    resourceName: string(),
    resourcePatternType: defaults(LITERAL, int8()),
    principal: string(),
    host: string(),
    operation: int8(),
    permissionType: int8(),
  })),
});
export type CreateAclsRequest = Infer<typeof CreateAclsRequest>;

export const CreateAclsResponse = response({ key: 30, versions: [1, 3], flexibleSince: 2 }, {
  throttleTimeMs: int32(),
  results: array(struct({ // one for each ACL, in order
    errorCode: int16(),
    errorMessage: nullable(string()),
  })),
});
