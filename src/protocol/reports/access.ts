/** `GET api/users`, `api/acls`, `api/quotas` and `api/broker-settings`, and the forms of their changes. */
import type { Paged } from "./live.js";

/** A right on the cluster that this user lacks. */
export interface MissingRight {
  readonly operation: string;
  /** Grants it. */
  readonly command: string;
}

/** A list that not every user may see or change. */
export interface Restricted<Row> {
  readonly nextMs: number;
  /** Null where this user may not see it. */
  readonly list: Paged<Row> | null;
  /** The right to see the list, or else the right to change it. Null: this user has both. */
  readonly lacks: MissingRight | null;
}

export interface UserRow {
  readonly name: string;
  readonly mechanisms: readonly string[];
}

/** Rules that differ only in their operation. */
export interface AclRow {
  readonly principal: string;
  readonly permission: string;
  readonly type: string;
  readonly pattern: string;
  readonly name: string;
  readonly host: string;
  readonly operations: readonly string[];
  /** `all topics that begin with orders.` */
  readonly resource: string;
  /** False for what `kontiki acls` has no options for, such as a delegation token. */
  readonly isRemovable: boolean;
}

export interface AclsView extends Restricted<AclRow> {
  readonly hasAuthorizer: boolean;
  /** Those that a rule can name, by the type of its resource. */
  readonly operations: { readonly [type: string]: readonly string[] | undefined };
}

/** A null name stands for all that have no quota of their own. */
export type QuotaOwner = { readonly [type in "user" | "client-id" | "ip"]?: string | null };

export type QuotaField = "produce" | "fetch" | "requestTime" | "changes" | "connections";

export interface QuotaRow {
  readonly entity: QuotaOwner;
  /** `user alice, client-id shop`. */
  readonly text: string;
  /** `shown` is rounded, and `typed` is exact. */
  readonly limits: { readonly [field in QuotaField]?: { readonly shown: string; readonly typed: string } };
}

export interface BrokerSettingRow {
  readonly name: string;
  /** Null for one that is secret or has no value. */
  readonly value: string | null;
  /** As `kontiki brokers config` has it. */
  readonly source: string;
  /** It was set while the cluster ran, for one broker or for all, and can be reset. */
  readonly setFor: "broker" | "cluster" | null;
  readonly isSecret: boolean;
  readonly needsRestart: boolean;
  /** Those that have this value. Null: all that were asked. */
  readonly brokers: readonly number[] | null;
}

export interface BrokerSettingsView extends Restricted<BrokerSettingRow> {
  readonly gaps: readonly string[];
}

export interface SetPassword {
  readonly name: string;
  /** `new` or `known`. */
  readonly user: string;
  readonly password: string;
  readonly repeated: string;
}

export interface RemoveAcls {
  readonly principal: string;
  /** `allow` or `deny`. */
  readonly permission: string;
  /** `topic`, `group`, `transactional-id` or `cluster`. */
  readonly type: string;
  /** `literal` or `prefixed`. */
  readonly pattern: string;
  readonly name: string;
  readonly host: string;
  /** Separated by commas. */
  readonly operations: string;
}

export interface AddAcls extends RemoveAcls {
  /** `producer` or `consumer`, in place of operations. */
  readonly role: string;
  /** Of a consumer. */
  readonly group: string;
}

/** An empty field keeps that quota, and `none` removes it. */
export type SetQuotas = { readonly entity: QuotaOwner } & { readonly [field in QuotaField]: string };

export interface ConfigureBrokers {
  /** Empty: all. */
  readonly broker: string;
  readonly name: string;
  /** Null resets it. */
  readonly value: string | null;
}

/** By the names of their routes. */
export interface AccessChanges {
  readonly "set-password": SetPassword;
  readonly "delete-user": { readonly name: string };
  readonly "add-acls": AddAcls;
  readonly "remove-acls": RemoveAcls;
  readonly "set-quotas": SetQuotas;
  readonly "remove-quotas": { readonly entity: QuotaOwner };
  readonly "configure-brokers": ConfigureBrokers;
}
