/**
 * Quota entities: a user, a client id, both together, or a default. The most specific quota applies, in Kafka's order
 * (KIP-55, KIP-546):
 *
 *   1  user alice, client c         4  any user, client c        7  client c
 *   2  user alice, any client       5  any user, any client      8  any client
 *   3  user alice                   6  any user
 *
 * A user-only quota is shared by all clients of that user. A client-only quota is shared by all users of that client
 * id.
 */

/** Each field is a name, null for the default entity, or absent if the quota does not depend on that field. */
export interface QuotaEntity {
  readonly user?: string | null;
  readonly client?: string | null;
}

/** Quotas of one kind, by `entityKey`. */
export type Limits = ReadonlyMap<string, number>;

export interface QuotaMatch {
  /** Per second. */
  readonly limit: number;
  /** The user and client id whose connections share this quota. */
  readonly sharers: { readonly user?: string; readonly client?: string };
}

/** Returns a unique map key for the entity. */
export function entityKey({ user, client }: QuotaEntity): string {
  return JSON.stringify([user === undefined ? 0 : user, client === undefined ? 0 : client]);
}

/**
 * Finds the quota that applies to a user and client id, or null.
 * @param former the user's name in earlier versions, which stored quotas may still use
 */
export function matchQuota(limits: Limits, user: string, client: string, former?: string): QuotaMatch | null {
  if (limits.size === 0) return null;
  const own = (name: string): readonly QuotaEntity[] => [
    { user: name, client },
    { user: name, client: null },
    { user: name },
  ];
  const order: readonly QuotaEntity[] = [
    ...own(user),
    ...(former === undefined ? [] : own(former)),
    { user: null, client },
    { user: null, client: null },
    { user: null },
    { client },
    { client: null },
  ];
  for (const entity of order) {
    const limit = limits.get(entityKey(entity));
    if (limit === undefined) continue;
    const sharers = {
      ...(entity.user === undefined ? {} : { user }),
      ...(entity.client === undefined ? {} : { client }),
    };
    return { limit, sharers };
  }
  return null;
}
