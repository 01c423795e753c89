/** The page for users, ACLs and quotas. */
import { Page, Tabs } from "../kit/components.js";
import { href } from "../kit/route.js";
import { Acls } from "./acls.js";
import { Quotas } from "./quotas.js";
import { Users } from "./users.js";

const TABS = [
  ["Users", "users"],
  ["ACLs", "acls"],
  ["Quotas", "quotas"],
] as const;

const LEADS = {
  users:
    "Users whose SCRAM credentials the cluster stores. Users defined in a node's files or by an identity provider are not listed.",
  acls: "Permissions of each user. A deny rule overrides allow rules; super users bypass all ACLs.",
  quotas: "Per-broker resource limits for a user, a client id or an IP address.",
};

export function AccessPage({ tab }: { tab: string | undefined }) {
  const shown = TABS.find(([, one]) => one === tab)?.[1] ?? "users";
  return (
    <Page title="Access">
      <Tabs label="Access" tabs={TABS} shown={shown} hrefOf={(one) => href(["access", one])} />
      <p class="muted">{LEADS[shown]}</p>
      {shown === "users" ? <Users /> : shown === "acls" ? <Acls /> : <Quotas />}
    </Page>
  );
}
