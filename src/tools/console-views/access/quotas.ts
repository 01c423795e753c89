/** The console's view for listing and changing quotas. */
import type { QuotaRow, Restricted, SetQuotas } from "../../../protocol/reports/users-acls-quotas.js";
import type { Applied, Preview } from "../../../protocol/reports/console-change-forms.js";
import type { ListQuery } from "../../../protocol/reports/common-view-types.js";
import type { Quota, QuotaEntity } from "../../../client/admin/quotas.js";
import { UsageError, UserError } from "../../../client/cluster/errors.js";
import type { KafkaClient } from "../../../client/cluster/kafka-client.js";
import { NONE, QUOTA_NAMES, type QuotaName, QUOTAS, quotaValues } from "../../access/quota-kinds.js";
import { alterQuotas, deleteQuotas, ENTITY_TYPES, entityText, quotaOf, quotasOf } from "../../access/quotas.js";
import { checkPreviewed, commandText, digestOf, firstRows } from "../changes/preview.js";
import { typed } from "../form-parsing-helpers.js";
import { matcher } from "../paging.js";
import { checkMayChange, CONFIG_RIGHTS, restricted } from "./cluster-permissions.js";

const COLUMNS: readonly string[] = ["Quota", "Now", "New"];
const DEFAULT_OPTIONS = { user: "--user-defaults", "client-id": "--client-defaults", ip: "--ip-defaults" } as const;

export function quotasView(client: KafkaClient, query: ListQuery<string>): Promise<Restricted<QuotaRow>> {
  const read = async () => (await quotasOf(client)).map(rowOf);
  const isWanted = matcher(query);
  return restricted(client, CONFIG_RIGHTS, query, read, ({ text }) => isWanted(text));
}

function rowOf({ entity, values }: Quota): QuotaRow {
  const limits = QUOTA_NAMES.flatMap((name) => {
    const [{ field, show, exact }, value] = [QUOTAS[name], values[name]];
    return value === undefined ? [] : [[field, { shown: show(value), typed: exact(value) }] as const];
  });
  return { entity, text: entityText(entity), limits: Object.fromEntries(limits) };
}

interface QuotaChange {
  readonly name: QuotaName;
  /** Null: no quota. */
  readonly from: number | null;
  readonly to: number | null;
}

export async function previewSetQuotas(client: KafkaClient, form: SetQuotas): Promise<Preview> {
  const { entity } = form;
  const { changes, given } = await setPlan(client, form);
  const options = (changes.length > 0 ? changes : given).map(
    ({ name, to }) => [QUOTAS[name].option, to === null ? NONE : QUOTAS[name].exact(to)] as const,
  );
  const isOwn = entity.user === null || entity.user === client.user || entity.ip !== undefined;
  const slowsAll = changes.some(({ name, to }) => to !== null && name !== "producer_byte_rate");
  return {
    summary: `The quotas of ${entityText(entity)} ${changes.length === 0 ? "already have these values" : "will be changed"}.`,
    columns: COLUMNS,
    ...firstRows(changes.map(cellsOf)),
    notes:
      isOwn && slowsAll
        ? ["This quota may also apply to your console session: a low quota makes the console too slow to use."]
        : [],
    command: commandText("quotas", "set", [...entityOptions(entity), ...options]),
    plan: changes.length === 0 ? null : digestOf([entity, changes]),
  };
}

export async function applySetQuotas(client: KafkaClient, form: SetQuotas, previewed: string): Promise<Applied> {
  const { changes } = await setPlan(client, form);
  checkPreviewed([form.entity, changes], previewed, "the quotas have");
  await alterQuotas(client, form.entity, valuesOf(changes));
  return { summary: `The quotas of ${entityText(form.entity)} were changed.` };
}

async function setPlan(client: KafkaClient, form: SetQuotas) {
  await checkMayChange(client, CONFIG_RIGHTS, "quotas");
  const amounts = Object.values(QUOTAS).flatMap(({ field, title, read }) => {
    const amount = typed(title, form[field], read);
    return amount === null ? [] : [[field, amount] as const];
  });
  if (amounts.length === 0) throw new UsageError("specify at least one quota");
  const wanted = quotaValues(Object.fromEntries(amounts));
  const now = (await quotaOf(client, form.entity))?.values ?? {};
  const given = QUOTA_NAMES.flatMap((name): readonly QuotaChange[] => {
    const to = wanted[name];
    return to === undefined ? [] : [{ name, from: now[name] ?? null, to }];
  });
  const changes = given.filter(({ from, to }) => from !== to);
  if (changes.length > 0) await alterQuotas(client, form.entity, valuesOf(changes), { validateOnly: true });
  return { given, changes };
}

type Owned = Pick<SetQuotas, "entity">;

export async function previewRemoveQuotas(client: KafkaClient, { entity }: Owned): Promise<Preview> {
  const changes = await removePlan(client, entity);
  return {
    summary: `The quotas of ${entityText(entity)} will be removed.`,
    columns: COLUMNS,
    ...firstRows(changes.map(cellsOf)),
    notes: [],
    command: commandText("quotas", "delete", entityOptions(entity)),
    plan: digestOf([entity, changes]),
  };
}

export async function applyRemoveQuotas(client: KafkaClient, { entity }: Owned, previewed: string): Promise<Applied> {
  checkPreviewed([entity, await removePlan(client, entity)], previewed, "the quotas have");
  await deleteQuotas(client, entity);
  return { summary: `The quotas of ${entityText(entity)} were removed.` };
}

async function removePlan(client: KafkaClient, entity: QuotaEntity): Promise<readonly QuotaChange[]> {
  await checkMayChange(client, CONFIG_RIGHTS, "quotas");
  const quota = await quotaOf(client, entity);
  if (quota === undefined) throw new UserError(`${entityText(entity)} has no quota`);
  return QUOTA_NAMES.flatMap((name) => {
    const from = quota.values[name];
    return from === undefined ? [] : [{ name, from, to: null }];
  });
}

const valuesOf = (changes: readonly QuotaChange[]) => Object.fromEntries(changes.map(({ name, to }) => [name, to]));

function cellsOf({ name, from, to }: QuotaChange): readonly string[] {
  const { title, show } = QUOTAS[name];
  return [title, ...[from, to].map((value) => (value === null ? NONE : show(value)))];
}

function entityOptions(entity: QuotaEntity) {
  return ENTITY_TYPES.map((type) =>
    entity[type] === null ? ([DEFAULT_OPTIONS[type], true] as const) : ([`--${type}`, entity[type] ?? null] as const),
  );
}
