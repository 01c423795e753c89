/** The principal of a connection, and the principals that may do everything. */

export interface Principal {
  /** "User" for every client that authenticates by one of Kafka's mechanisms. */
  readonly type: string;
  readonly name: string;
  /** Its name in earlier builds, if different: ACLs, quotas and super users that were stored then still apply. */
  readonly formerName?: string;
}

/** Kafka's principal for clients that have not authenticated. */
export const ANONYMOUS: Principal = { type: "User", name: "ANONYMOUS" };

/**
 * A broker of this cluster that has presented its session token. Clients cannot get this principal, since all
 * mechanisms give them the type "User".
 */
export const NODE: Principal = { type: "Node", name: "cluster" };

/** `User:alice`, as in ACLs and super.users. */
export function principalText({ type, name }: Principal): string {
  return `${type}:${name}`;
}

/** Every form in which ACLs may name it. */
export function principalTexts({ type, name, formerName }: Principal): readonly [string, ...string[]] {
  const text = principalText({ type, name });
  return formerName === undefined ? [text] : [text, principalText({ type, name: formerName })];
}

/**
 * `super.users`: principals that may do everything, regardless of ACLs. Separated by semicolons, since a certificate's
 * name has commas; there is no escaping.
 * @returns the principals as ACLs write them, or which item is wrong
 */
export function readSuperUsers(text: string): ReadonlySet<string> | { readonly wrong: string } {
  const users = text
    .split(";")
    .map((user) => user.trim())
    .filter((user) => user !== "");
  const wrong = users.find((user) => !/^[^:]+:./s.test(user));
  if (wrong !== undefined) return { wrong: `${wrong} is not a principal: write User:NAME, separated by semicolons` };
  return new Set(users);
}
