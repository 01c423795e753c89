/**
 * The responses of `GET api/users`, `api/acls`, `api/quotas` and `api/broker-settings`, and the console forms that
 * change these resources.
 */
import type { Paged } from "./common-view-types.js";

/** A cluster permission that the current user lacks. */
export interface MissingRight {
  readonly operation: string;
  /** The CLI command that grants the permission. */
  readonly command: string;
}

/** A list that not every user may see or change. */
export interface Restricted<Row> {
  readonly nextMs: number;
  /** Null if the user may not view the list. */
  readonly list: Paged<Row> | null;
  /** The missing permission to view the list or, failing that, to change it. Null if the user has both. */
  readonly lacks: MissingRight | null;
}

export interface UserRow {
  readonly name: string;
  readonly mechanisms: readonly string[];
}

/** A group of ACLs that differ only in their operation. */
export interface AclRow {
  readonly principal: string;
  readonly permission: string;
  readonly type: string;
  readonly pattern: string;
  readonly name: string;
  readonly host: string;
  readonly operations: readonly string[];
  /** A description of the resource, such as `all topics that begin with orders.` */
  readonly resource: string;
  /** False for resources that `kontiki acls` does not support, such as delegation tokens. */
  readonly isRemovable: boolean;
}

export interface AclsView extends Restricted<AclRow> {
  readonly hasAuthorizer: boolean;
  /** The valid ACL operations, by resource type. */
  readonly operations: { readonly [type: string]: readonly string[] | undefined };
}

/** A quota entity. A null name denotes the default, which applies to entities without their own quota. */
export type QuotaOwner = { readonly [type in "user" | "client-id" | "ip"]?: string | null };

export type QuotaField = "produce" | "fetch" | "requestTime" | "changes" | "connections";

export interface QuotaRow {
  readonly entity: QuotaOwner;
  /** The entity's display name, such as `user alice, client-id shop`. */
  readonly text: string;
  /** `shown` is rounded for display, and `typed` is the exact value in input syntax. */
  readonly limits: { readonly [field in QuotaField]?: { readonly shown: string; readonly typed: string } };
}

export interface BrokerSettingRow {
  readonly name: string;
  /** Null if the setting is secret or unset. */
  readonly value: string | null;
  /** The value's source, as `kontiki brokers config` prints it. */
  readonly source: string;
  /** The scope of the dynamic override, which can be reset. Null if there is no override. */
  readonly setFor: "broker" | "cluster" | null;
  readonly isSecret: boolean;
  readonly needsRestart: boolean;
  /** The brokers that have this value, or null if all queried brokers do. */
  readonly brokers: readonly number[] | null;
}

export interface BrokerSettingsView extends Restricted<BrokerSettingRow> {
  readonly gaps: readonly string[];
}

export interface SetPassword {
  readonly name: string;
  /** `new` to create a user, or `known` to update an existing user. */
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
  /** `producer` or `consumer`, as an alternative to listing operations. */
  readonly role: string;
  /** The consumer group, for the `consumer` role. */
  readonly group: string;
}

/** An empty field keeps that quota, and `none` removes it. */
export type SetQuotas = { readonly entity: QuotaOwner } & { readonly [field in QuotaField]: string };

export interface ConfigureBrokers {
  /** The broker id, or empty for all brokers. */
  readonly broker: string;
  readonly name: string;
  /** Null resets the setting. */
  readonly value: string | null;
}

/** The request bodies, by route name. */
export interface AccessChanges {
  readonly "set-password": SetPassword;
  readonly "delete-user": { readonly name: string };
  readonly "add-acls": AddAcls;
  readonly "remove-acls": RemoveAcls;
  readonly "set-quotas": SetQuotas;
  readonly "remove-quotas": { readonly entity: QuotaOwner };
  readonly "configure-brokers": ConfigureBrokers;
}
