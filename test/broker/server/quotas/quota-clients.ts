/** Clients of a broker with quotas, with a clock that the test controls. */
import { ClientQuotas } from "../../../../src/broker/server/quotas/client-quotas.js";
import type { RequestContext } from "../../../../src/broker/server/request-context.js";
import { storedEntry } from "../../../../src/broker/server/quotas/stored-quotas.js";
import { ClusterImage } from "../../../../src/controller/metadata/image-implementation.js";
import { replay } from "../../../../src/controller/metadata/replay.js";
import type { QuotaOwner } from "../../../../src/protocol/security/quotas/alter-validation.js";
import type { Principal } from "../../../../src/protocol/security/principal.js";
import { requestContext } from "../request-context.js";

export const WINDOW = { samples: 11, sampleMs: 1_000 };

export interface SetQuota extends QuotaOwner {
  readonly [quota: `${string}_${string}`]: number;
}

export function imageWith(quotas: readonly SetQuota[]): ClusterImage {
  const records = quotas.map(({ user, client, ip, ...values }) => ({
    kind: "security-changed" as const,
    ...storedEntry({
      ...(user === undefined ? {} : { user }),
      ...(client === undefined ? {} : { client }),
      ...(ip === undefined ? {} : { ip }),
    }),
    changes: Object.entries(values).map(([name, value]) => ({ name, value: String(value) })),
  }));
  return replay(ClusterImage.empty, records, 1n);
}

export class TestClock {
  now = 50_000;
  nowMs = () => this.now;
}

export function quotasWith(clock: TestClock, quotas: readonly SetQuota[]): ClientQuotas {
  const made = new ClientQuotas(clock, { requests: WINDOW, mutations: WINDOW });
  made.update(imageWith(quotas));
  return made;
}

/** A request with only the fields that quotas use. */
export function requestOf(user: string | Principal, clientId: string | null = "c", version = 0): RequestContext {
  const principal = typeof user === "string" ? { type: "User", name: user } : user;
  return requestContext({ version, clientId }, { principal });
}
