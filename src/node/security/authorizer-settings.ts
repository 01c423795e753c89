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
  const superUsers = readSuperUsers(settings.text("super.users") ?? "");
  if ("wrong" in superUsers) throw new SettingsError(`super.users: ${superUsers.wrong}`);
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
  const administrator = settings.text("kontiki.admin.user");
  const all = administrator === null ? superUsers : new Set([...superUsers, `User:${administrator}`]);
  return { superUsers: all, allowsUnruled: settings.flag(UNRULED) };
}
