/** Schema registry authorization. A caller's permissions on a subject are its permissions on the subject's topic. */
import type { RegistryResponse } from "../../../protocol/schemas/registry-request-types.js";
import { CallRegistryRequest } from "../../../protocol/wire/internal/schema-registry-tunnel-api.js";
import { principalTexts } from "../../../protocol/security/principal.js";
import type { CallAudit, Caller, RegistryAction, Rights } from "../../schemas/registry-interfaces.js";
import type { AccessCheck } from "../audit-log.js";
import { CLUSTER, type Authorizer, type Operation, type Requester } from "../authorizer.js";
import type { AuditTrail, Change } from "../audit/audit-trail.js";

const OPERATIONS: { readonly [action in RegistryAction]: Operation } = {
  read: "describe",
  register: "write",
  delete: "delete",
  configure: "alter-configs",
};
/** The router retries a call with this error, and the next leader logs it. */
const NO_LEADER = "50004";
const REQUESTERS_MAX = 1_000;

/** The required permission, or null. Anyone may read the global level and mode, since they apply to all subjects. */
export function neededRight(action: RegistryAction, subject: string | null): Omit<AccessCheck, "more"> | null {
  if (subject === null)
    return action === "read" ? null : { operation: "alter-configs", type: "cluster", name: CLUSTER };
  return { operation: OPERATIONS[action], type: "topic", name: subject.replace(/-(key|value)$/, "") };
}

function changesOf({ route, written }: CallAudit, { status, body }: RegistryResponse): readonly Change[] {
  const resource = route?.subject == null ? "registry:global" : `subject:${route.subject}`;
  // Producers register their existing schemas at every start, which writes nothing.
  if (status === 200) return written === undefined ? [] : [{ resource, outcome: "applied", ...written }];
  const error = /"error_code":(\d+)/.exec(body)?.[1] ?? String(status);
  if (written !== undefined) return [{ resource, outcome: status >= 500 ? "unknown" : "failed", error, ...written }];
  return error === NO_LEADER ? [] : [{ resource, outcome: status === 403 ? "denied" : "failed", error }];
}

export class RegistryAccess {
  /** These objects take the place of connections, on which the authorizer normally caches its results. */
  readonly #requesters = new Map<string, Requester>();

  constructor(
    readonly authorizer: Authorizer,
    readonly trail?: AuditTrail,
  ) {}

  async check(
    caller: Caller,
    handle: (may: Rights, audit: CallAudit) => Promise<RegistryResponse>,
  ): Promise<RegistryResponse> {
    const { authorizer } = this;
    const requester = this.#requester(caller);
    const last: { denied: AccessCheck | null; allowed: AccessCheck | null } = { denied: null, allowed: null };
    const audit: CallAudit = {};
    const response = await handle((action, subject) => {
      const right = neededRight(action, subject);
      if (right === null) return true;
      const isAllowed = authorizer.allows(requester, right.operation, right.type, right.name);
      last[isAllowed ? "allowed" : "denied"] = { ...right, more: 0 };
      return isAllowed;
    }, audit);
    if (audit.route !== undefined) await this.trail?.record(caller, audit.route.operation, changesOf(audit, response));
    // Items filtered from a list are not logged as denials.
    const denied = response.status === 403 ? last.denied : null;
    if (denied !== null || authorizer.audit?.logsAllowed === true) {
      const connection = { principal: caller.principal, remoteHost: caller.host, listener: "schemas" };
      authorizer.audit?.note(CallRegistryRequest.key, { connection, clientId: null, denied, allowed: last.allowed });
    }
    return response;
  }

  #requester({ principal, host }: Caller): Requester {
    const key = JSON.stringify([host, ...principalTexts(principal)]);
    let found = this.#requesters.get(key);
    if (found === undefined) {
      if (this.#requesters.size >= REQUESTERS_MAX) this.#requesters.clear();
      this.#requesters.set(key, (found = { principal, remoteHost: host }));
    }
    return found;
  }
}
