/** Principals of connections, and the parsing of `super.users`. */

export interface Principal {
  /** "User" for every client that authenticates by one of Kafka's mechanisms. */
  readonly type: string;
  readonly name: string;
  /** The name that earlier versions used, if different. ACLs, quotas and super users with that name still apply. */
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

/** Returns all forms of the principal that an ACL may use. */
export function principalTexts({ type, name, formerName }: Principal): readonly [string, ...string[]] {
  const text = principalText({ type, name });
  return formerName === undefined ? [text] : [text, principalText({ type, name: formerName })];
}

/**
 * Parses `super.users`, the principals that bypass ACLs. They are separated by semicolons, because certificate subjects
 * contain commas. There is no escaping.
 * @returns the principals in ACL format, or an error that names the invalid item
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
