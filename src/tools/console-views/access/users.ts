/**
 * The console's view for listing and changing users. Passwords never appear in a preview, plan or suggested command.
 */
import type { Restricted, SetPassword, UserRow } from "../../../protocol/reports/users-acls-quotas.js";
import type { Applied, Preview } from "../../../protocol/reports/console-change-forms.js";
import type { ListQuery } from "../../../protocol/reports/common-view-types.js";
import { ITERATIONS } from "../../../protocol/security/scram.js";
import { describeUserScramCredentials } from "../../../client/admin/users.js";
import { UsageError } from "../../../client/cluster/errors.js";
import type { KafkaClient } from "../../../client/cluster/kafka-client.js";
import { checkedPassword } from "../../access/validate-password.js";
import { ADMIN_REMAINS, deleteUser, isConfiguredAdmin, passwordMechanisms, setPassword } from "../../access/users.js";
import { oneOf } from "../../common/parse-option-values.js";
import { checkPreviewed, commandText, digestOf, firstRows } from "../changes/preview.js";
import { typed } from "../form-parsing-helpers.js";
import { matcher } from "../paging.js";
import { ACCESS_RIGHTS, checkMayChange, restricted } from "./cluster-permissions.js";

const COLUMNS: readonly string[] = ["User", "Logs in with"];

export function usersView(client: KafkaClient, query: ListQuery<string>): Promise<Restricted<UserRow>> {
  const read = async () =>
    (await describeUserScramCredentials(client, null)).map(({ name, credentials }) => ({
      name,
      mechanisms: credentials.map(({ mechanism }) => mechanism),
    }));
  const isWanted = matcher(query);
  return restricted(client, ACCESS_RIGHTS, query, read, ({ name }) => isWanted(name));
}

export async function previewPassword(client: KafkaClient, form: SetPassword): Promise<Preview> {
  const plan = await passwordPlan(client, form);
  const { name, user, mechanisms } = plan;
  const isOwn = name === client.user;
  return {
    summary: user === "new" ? `User ${name} will be added.` : `The password of ${name} will be changed.`,
    columns: COLUMNS,
    ...firstRows([[name, mechanisms.join(", ")]]),
    notes: [
      ...(isOwn ? ["This is your own user: if your session ends, log in with the new password."] : []),
      ...(user === "known" ? ["Clients that use the old password can no longer authenticate."] : []),
      ...(client.user === null
        ? ["This cluster accepts unauthenticated clients. Adding a user does not enable authentication."]
        : []),
    ],
    command: commandText(user === "new" ? "users add" : "users password", name, []),
    plan: digestOf(plan),
  };
}

export async function applyPassword(client: KafkaClient, form: SetPassword, previewed: string): Promise<Applied> {
  const plan = await passwordPlan(client, form);
  checkPreviewed(plan, previewed, "the user has");
  const { name, user } = plan;
  const password = () => Promise.resolve(form.password);
  await setPassword(client, name, { user, mechanism: null, iterations: ITERATIONS.min, password });
  return { summary: user === "new" ? `User ${name} was added.` : `The password of ${name} was changed.` };
}

async function passwordPlan(client: KafkaClient, form: SetPassword) {
  await checkMayChange(client, ACCESS_RIGHTS, "users");
  const user = typed("user", form.user, oneOf("new", "known")) ?? "new";
  const name = user === "new" ? form.name.trim() : form.name;
  if (name === "") throw new UsageError("name: must not be empty");
  if (checkedPassword(form.password, "the password") !== form.repeated)
    throw new UsageError("the two passwords differ");
  return { name, user, mechanisms: await passwordMechanisms(client, name, { user, mechanism: null }) };
}

interface Named {
  readonly name: string;
}

export async function previewDeleteUser(client: KafkaClient, { name }: Named): Promise<Preview> {
  const plan = await deletePlan(client, name);
  const isOwn = name === client.user;
  const lockout = isOwn
    ? "This locks you out: you are logged in as this user. Only another administrator can add the user again."
    : "Clients can no longer authenticate as this user.";
  return {
    summary: `User ${name} will be deleted.`,
    columns: COLUMNS,
    ...firstRows([[name, plan.mechanisms.join(", ")]]),
    notes: [
      (await isConfiguredAdmin(client, name)) ? `This user ${ADMIN_REMAINS}.` : lockout,
      "The user's ACLs and quotas are kept, and apply to any new user with the same name.",
    ],
    command: commandText("users delete", name, []),
    plan: digestOf(plan),
    ...(isOwn && { confirm: name }),
  };
}

export async function applyDeleteUser(client: KafkaClient, { name }: Named, previewed: string): Promise<Applied> {
  checkPreviewed(await deletePlan(client, name), previewed, "the user has");
  await deleteUser(client, name);
  return { summary: `User ${name} was deleted.` };
}

async function deletePlan(client: KafkaClient, name: string) {
  await checkMayChange(client, ACCESS_RIGHTS, "users");
  return { name, mechanisms: await passwordMechanisms(client, name, { user: "known", mechanism: null }) };
}
