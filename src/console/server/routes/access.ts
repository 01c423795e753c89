/** Routes for users, ACLs, quotas and broker settings. */
import type { QuotaOwner } from "../../../protocol/reports/users-acls-quotas.js";
import { UsageError } from "../../../client/cluster/errors.js";
import { ENTITY_TYPES } from "../../../tools/access/quotas.js";
import * as acls from "../../../tools/console-views/access/acls.js";
import * as brokers from "../../../tools/console-views/access/broker-settings.js";
import * as quotas from "../../../tools/console-views/access/quotas.js";
import * as users from "../../../tools/console-views/access/users.js";
import { type Body, required, text, texts } from "../json-body-fields.js";
import { changeRoutes } from "../preview-apply-route-builder.js";
import type { Routes } from "../route-types.js";

const RULE = ["principal", "permission", "type", "pattern", "name", "host", "operations"] as const;

export const ACCESS_ROUTES: Routes = {
  users: { get: ({ client, query }) => users.usersView(client, query.list(["name"])) },
  ...changeRoutes("set-password", {
    administers: true,
    logged: ["name", "user"],
    formOf: (body) => texts(body, "name", "user", "password", "repeated"),
    preview: users.previewPassword,
    apply: users.applyPassword,
  }),
  ...changeRoutes("delete-user", {
    administers: true,
    formOf: (body) => ({ name: required(body, "name") }),
    preview: users.previewDeleteUser,
    apply: users.applyDeleteUser,
  }),

  acls: {
    get: ({ client, query }) => acls.aclsView(client, { ...query.list(["name"]), user: query.text("user") ?? "" }),
  },
  ...changeRoutes("add-acls", {
    administers: true,
    formOf: (body) => texts(body, ...RULE, "role", "group"),
    preview: acls.previewAddAcls,
    apply: acls.applyAddAcls,
  }),
  ...changeRoutes("remove-acls", {
    administers: true,
    formOf: (body) => texts(body, ...RULE),
    preview: acls.previewRemoveAcls,
    apply: acls.applyRemoveAcls,
  }),

  quotas: { get: ({ client, query }) => quotas.quotasView(client, query.list(["name"])) },
  ...changeRoutes("set-quotas", {
    administers: true,
    formOf: (body) => ({
      entity: entityOf(body),
      ...texts(body, "produce", "fetch", "requestTime", "changes", "connections"),
    }),
    preview: quotas.previewSetQuotas,
    apply: quotas.applySetQuotas,
  }),
  ...changeRoutes("remove-quotas", {
    administers: true,
    formOf: (body) => ({ entity: entityOf(body) }),
    preview: quotas.previewRemoveQuotas,
    apply: quotas.applyRemoveQuotas,
  }),

  "broker-settings": {
    get: ({ client, query }) =>
      brokers.brokerSettingsView(client, {
        ...query.list(["name"]),
        broker: query.integer("broker"),
        all: query.flag("all"),
      }),
  },
  ...changeRoutes("configure-brokers", {
    administers: true,
    logged: ["broker", "name"], // rejected changes are logged too, and the value may be a secret
    formOf: (body) => ({
      ...texts(body, "broker"),
      name: required(body, "name"),
      value: body["value"] === null ? null : text(body, "value"),
    }),
    preview: brokers.previewConfigureBrokers,
    apply: brokers.applyConfigureBrokers,
  }),
};

function entityOf({ entity }: Body): QuotaOwner {
  const given = (typeof entity === "object" && entity !== null ? entity : {}) as Body; // its fields are checked below
  const types = ENTITY_TYPES.filter((type) => given[type] !== undefined);
  if (types.length === 0) throw new UsageError("entity: must have a user, a client-id or an ip");
  return Object.fromEntries(types.map((type) => [type, given[type] === null ? null : text(given, type)]));
}
