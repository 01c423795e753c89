/** Which users can log in on a listener: those of its JAAS configuration, those of the cluster, and the administrator in the settings. */
import type { MetadataImage } from "../../../controller/metadata/image.js";
import type { SaslServerOptions } from "../../../protocol/security/sasl/server-options.js";
import { hasPassword } from "../../../protocol/security/sasl/users.js";

export const STORED = "kontiki.plain.stored.users";
export const STORED_ONLY = `the password is correct, but PLAIN accepts users of the JAAS configuration only: use SCRAM, or set ${STORED}=true`;

/**
 * Does PLAIN accept users of the cluster? Not if there is a JAAS configuration, as in Kafka: users who are removed from it must not log in. Clusters of earlier builds still
 * accept them, since their clients may depend on it; a new cluster's first records set this to false.
 *
 * @param given the node's own setting
 */
export function takesStored(
  plainUsers: SaslServerOptions["plainUsers"],
  given: string | null,
  image: Pick<MetadataImage, "config">,
): boolean {
  return plainUsers === null || (given ?? image.config("broker", "").get(STORED)) !== "false";
}

/** Warnings about users for the operator, logged once when the users are known. */
export function notesOnUsers(
  { plainUsers, administrator, mechanisms }: Pick<SaslServerOptions, "plainUsers" | "administrator" | "mechanisms">,
  given: string | null,
  image: Pick<MetadataImage, "config" | "configured">,
): readonly string[] {
  const hasStored = image.configured("user").some((name) => hasPassword(image.config("user", name)));
  const isTaken = takesStored(plainUsers, given, image);
  const storedMayLogIn = isTaken || mechanisms.some((one) => one.startsWith("SCRAM"));
  const isOpen = (hasStored && storedMayLogIn) || (plainUsers?.size ?? 0) > 0 || administrator !== null;
  if (!isOpen && !mechanisms.includes("OAUTHBEARER"))
    return [
      storedMayLogIn
        ? "no client can log in: there are no users. Set kontiki.admin.user and kontiki.admin.password, or add users through another listener"
        : `no client can log in: the JAAS configuration has no users. Add user_NAME="PASSWORD" to it, or set ${STORED}=true for the users of the cluster`,
    ];
  return hasStored && isTaken && plainUsers !== null && given === null
    ? [
        `PLAIN also accepts users of the cluster that are not in the JAAS configuration: set ${STORED}=false to refuse them, or ${STORED}=true to keep this without a warning`,
      ]
    : [];
}
