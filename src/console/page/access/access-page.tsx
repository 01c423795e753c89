/** Who may log in, what each may do, and how much. */
import { Page, Tabs } from "../kit/parts.js";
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
    "Users whose passwords the cluster stores. Logins of a node's files or of an identity provider are not listed.",
  acls: "Who may do what. A rule that denies overrides those that allow; super users need none.",
  quotas: "How much a user, a client id or an address may use of each broker.",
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
