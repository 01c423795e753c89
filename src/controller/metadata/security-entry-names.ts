/**
 * The names of security entries in the metadata, by `KeptType`:
 *
 * - acl: the resource type, pattern type and name, such as `topic/literal/orders`. Each ACL is a key with an empty
 *   value, such as `allow read * User:alice`.
 * - user: the user name, or empty for the default. The keys SCRAM-SHA-256 and SCRAM-SHA-512 hold credentials, and all
 *   other keys are Kafka's quota names.
 * - client: the client id, or empty for the default.
 * - user-client: the user name and the client id.
 * - ip: the address, or empty for the default.
 */

/** Returns the name of a user-client quota entry. Null stands for the default user or client. */
export function userClientName(user: string | null, client: string | null): string {
  return `${part(user)}/${part(client)}`;
}

export function userClientOf(name: string): { readonly user: string | null; readonly client: string | null } {
  const [user = "", client = ""] = name.split("/");
  return { user: whole(user), client: whole(client) };
}

/** Cannot collide with a URI-encoded name. */
const DEFAULT = "<default>";

function part(name: string | null): string {
  return name === null ? DEFAULT : encodeURIComponent(name);
}

function whole(text: string): string | null {
  return text === DEFAULT ? null : decodeURIComponent(text);
}
