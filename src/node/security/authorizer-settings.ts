/** Authorization settings: the authorizer, super users, and what is allowed without ACLs. */
import type { AccessConfig } from "../../broker/server/acl-authorizer.js";
import { readSuperUsers } from "../../protocol/security/principal.js";
import { SettingsError, type Settings } from "../settings.js";

/** Kafka's authorizers use the same ACLs; the older ones stored them in ZooKeeper. */
const AUTHORIZERS: readonly string[] = [
  "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "kafka.security.authorizer.AclAuthorizer",
  "kafka.security.auth.SimpleAclAuthorizer",
];
const UNRULED = "allow.everyone.if.no.acl.found";

/** @returns null without an authorizer: everything is allowed. @throws SettingsError */
export function accessConfig(settings: Settings): AccessConfig | null {
  const superUsers = superUsersOf(settings);
  const authorizer = settings.text("authorizer.class.name") ?? "";
  if (authorizer === "") {
    if (settings.has(UNRULED) && !settings.flag(UNRULED))
      throw new SettingsError(
        `${UNRULED}=false has no effect without an authorizer, because everything is allowed: add authorizer.class.name=${AUTHORIZERS[0]}`,
      );
    return null;
  }
  if (!AUTHORIZERS.includes(authorizer))
    throw new SettingsError(
      `authorizer.class.name: ${authorizer} is a Java class, which Kontiki cannot load: use ${AUTHORIZERS[0]}`,
    );
  return { superUsers, allowsUnruled: settings.flag(UNRULED) };
}

/** @throws SettingsError */
export function superUsersOf(settings: Settings): ReadonlySet<string> {
  const listed = readSuperUsers(settings.text("super.users") ?? "");
  if ("wrong" in listed) throw new SettingsError(`super.users: ${listed.wrong}`);
  const administrator = settings.text("kontiki.admin.user");
  return administrator === null ? listed : new Set([...listed, `User:${administrator}`]);
}
