/**
 * Logs one line per denied request, with `access` in the `log` field. Clients retry denied requests immediately, so
 * lines are rate-limited per client and in total. Suppressed lines are only counted.
 */
import { API_NAMES } from "../../protocol/wire/supported-apis.js";
import { principalText, type Principal } from "../../protocol/security/principal.js";
import type { Operation, ResourceType } from "../../protocol/security/acl/operation-and-resource-codes.js";
import type { Logger } from "../../platform/world/logger.js";
import type { World } from "../../platform/world/world.js";

/** The first resource that was denied (or allowed) in a request, and how many more there were. */
export interface AccessCheck {
  readonly operation: Operation;
  readonly type: ResourceType;
  readonly name: string;
  more: number;
}

/** The fields of a request context that the audit log uses. */
interface AuditedRequest {
  readonly connection: { readonly principal: Principal; readonly remoteHost: string; readonly listener: string };
  readonly clientId: string | null;
  readonly denied: AccessCheck | null;
  readonly allowed: AccessCheck | null;
}

const WINDOW_MS = 1_000;
const CLIENT_LINES = 5;
const ALL_LINES = 50;
/** Client-supplied names are truncated to this length. */
const NAME_MAX = 249;

export class AuditLog {
  readonly #logger: Logger;
  /** The number of lines in the current window, by client. */
  readonly #lines = new Map<string, number>();
  #written = 0;
  #leftOut = 0;

  constructor(readonly world: Pick<World, "logger" | "clock">) {
    this.#logger = world.logger.with({ log: "access" });
  }

  /** Whether allowed requests are logged too. */
  get logsAllowed(): boolean {
    return this.#logger.logsDebug === true;
  }

  /** Called when a request is completed. */
  note(api: number, context: AuditedRequest): void {
    const { denied, allowed } = context;
    if (denied !== null) this.#deny(api, context, denied);
    else if (allowed !== null) this.#logger.debug(facts(api, context, allowed, "allowed"), "access allowed");
  }

  #deny(api: number, context: AuditedRequest, denied: AccessCheck): void {
    const { principal, remoteHost } = context.connection;
    const client = `${principalText(principal)} ${remoteHost}`;
    const lines = this.#lines.get(client) ?? 0;
    if (lines >= CLIENT_LINES || this.#written >= ALL_LINES) {
      this.#leftOut++;
      return;
    }
    if (this.#written++ === 0) this.world.clock.after(WINDOW_MS, () => this.#begin());
    this.#lines.set(client, lines + 1);
    this.#logger.info({ event: "access-denied", ...facts(api, context, denied, "denied") }, "access denied");
  }

  /** Starts a new rate limit window. */
  #begin(): void {
    const leftOut = this.#leftOut;
    this.#lines.clear();
    this.#written = 0;
    this.#leftOut = 0;
    if (leftOut > 0)
      this.#logger.info({ event: "access-denials-left-out", requests: leftOut }, "more requests were denied access");
  }
}

function facts(
  api: number,
  { connection, clientId }: AuditedRequest,
  check: AccessCheck,
  result: "allowed" | "denied",
) {
  return {
    principal: short(principalText(connection.principal)),
    host: connection.remoteHost,
    listener: connection.listener,
    client: short(clientId ?? ""),
    api: API_NAMES.get(api),
    operation: check.operation,
    resource: `${check.type}:${short(check.name)}`,
    ...(check.more > 0 ? { more: check.more } : {}),
    result,
  };
}

function short(name: string): string {
  return name.length <= NAME_MAX ? name : `${name.slice(0, NAME_MAX)}…`;
}
