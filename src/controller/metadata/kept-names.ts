/**
 * How security's own entries are named in the metadata (KeptType):
 *
 *   acl          topic/literal/orders: the kind of resource, how it is matched, its name. A setting for each rule, `allow read * User:alice`: the value is empty.
 *   user         the user's name; empty: for every user that has none. SCRAM-SHA-256 and -512 are credentials, the others quotas by Kafka's names.
 *   client       a client id; empty: for every client that has none.
 *   user-client  both.
 *   ip           an address; empty: for every address that has none.
 */

/** Name of an entry for both; null: the default for users or clients without a quota of their own. */
export function userClientName(user: string | null, client: string | null): string {
  return `${part(user)}/${part(client)}`;
}

export function userClientOf(name: string): { readonly user: string | null; readonly client: string | null } {
  const [user = "", client = ""] = name.split("/");
  return { user: whole(user), client: whole(client) };
}

/** No name that is encoded looks like it. */
const DEFAULT = "<default>";

function part(name: string | null): string {
  return name === null ? DEFAULT : encodeURIComponent(name);
}

function whole(text: string): string | null {
  return text === DEFAULT ? null : decodeURIComponent(text);
}
