/** Admin commands as plain data: brokers forward them, the controller decides them, each item is answered on its own. */
import type { NodeId, Uuid } from "../../platform/base/ids.js";
import type { ErrorName } from "../../protocol/wire/errors.js";
import type { ConfigType, SecurityType } from "../metadata/image.js";
import type { SettingSource } from "../metadata/setting-layers.js";

export type AdminCommand =
  /** `sharesConfigs`: settings that many topics have in common are in the reply once. Older builds do not know the field, and repeat them with each topic. */
  | {
      readonly kind: "create-topics";
      readonly topics: readonly NewTopic[];
      readonly validateOnly: boolean;
      readonly sharesConfigs?: true;
      /** See decide/replica-capacity.ts. Older builds omit and ignore this. */
      readonly stateBytes?: number;
    }
  | {
      readonly kind: "delete-topics";
      readonly topics: readonly { readonly name: string | null; readonly id: Uuid | null }[];
    }
  | {
      readonly kind: "create-partitions";
      readonly topics: readonly MorePartitions[];
      readonly validateOnly: boolean;
      readonly stateBytes?: number;
    }
  | {
      readonly kind: "incremental-alter-configs";
      readonly resources: readonly ConfigAlteration[];
      readonly validateOnly: boolean;
    }
  | { readonly kind: "alter-configs"; readonly resources: readonly ConfigReplacement[]; readonly validateOnly: boolean }
  /** Rules of access, users and quotas. */
  | { readonly kind: "alter-security"; readonly alterations: readonly SecurityAlteration[] }
  /** `replicas` null cancels the reassignment in progress. */
  | {
      readonly kind: "reassign-partitions";
      readonly partitions: readonly {
        readonly topic: string;
        readonly partition: number;
        readonly replicas: readonly NodeId[] | null;
      }[];
      readonly factorMayChange: boolean;
    }
  /** partitions null: all that need it. */
  | {
      readonly kind: "elect-leaders";
      readonly type: "preferred" | "unclean";
      readonly partitions: readonly { readonly topic: string; readonly partition: number }[] | null;
    }
  /** Gives up what only lost replicas had, unless the partition has changed since `partitionEpoch`. `keep` null: a new, empty replica leads. */
  | {
      readonly kind: "give-up";
      readonly topicId: Uuid;
      readonly partition: number;
      readonly partitionEpoch: number;
      readonly keep: NodeId | null;
      readonly firstNewOffset: number;
    }
  /** The broker is gone for good: it gets no more replicas. */
  | { readonly kind: "unregister-broker"; readonly broker: NodeId }
  /** At once, or refused by the nodes that do not know the level: feature-upgrade.ts. */
  | { readonly kind: "raise-feature-level"; readonly level: number };

export type CommandOf<Kind extends AdminCommand["kind"]> = Extract<AdminCommand, { kind: Kind }>;

export interface NewTopic {
  readonly name: string;
  readonly partitions: number; // -1: broker default
  readonly replicationFactor: number; // -1: broker default
  /** By partition index; empty: the controller places. */
  readonly assignments: readonly { readonly partition: number; readonly brokers: readonly NodeId[] }[];
  readonly configs: readonly { readonly name: string; readonly value: string | null }[];
}

export interface MorePartitions {
  readonly name: string;
  readonly count: number; // total afterwards
  readonly assignments: readonly (readonly NodeId[])[] | null;
}

export interface ConfigAlteration {
  readonly type: ConfigType;
  readonly name: string;
  readonly operations: readonly {
    readonly name: string;
    readonly op: "set" | "delete" | "append" | "subtract";
    readonly value: string | null;
  }[];
}

/** Whole or not at all. */
export interface SecurityAlteration {
  readonly type: SecurityType;
  readonly name: string;
  /** A null value removes. */
  readonly changes: readonly { readonly name: string; readonly value: string | null }[];
  /** Refused with RESOURCE_NOT_FOUND where something to be removed is not there. */
  readonly strict?: true;
}

export interface ConfigReplacement {
  readonly type: ConfigType;
  readonly name: string;
  readonly configs: readonly { readonly name: string; readonly value: string | null }[];
}

/** One per item of the command, in its order. "elect-leaders" with null lists only partitions that needed an election. */
export interface AdminReply {
  /** Set when the whole command was refused; results are empty then. */
  readonly error: ErrorName | null;
  readonly message: string | null;
  readonly results: readonly AdminResult[];
  /** create-topics: of those whose result has none. */
  readonly sharedConfigs?: AdminResult["configs"];
}

/** A question that was not answered, and why. */
export interface Refusal {
  readonly ok: false;
  readonly error: ErrorName;
  readonly message: string;
}

export interface AdminResult {
  readonly error: ErrorName; // "NONE" when done
  readonly message: string | null;
  readonly name: string; // topic or resource name
  readonly topicId?: Uuid;
  readonly partition?: number; // elect-leaders, reassign-partitions
  readonly partitionCount?: number; // create-topics
  readonly replicationFactor?: number; // create-topics
  readonly configs?: readonly CreatedConfig[]; // create-topics
}

export interface CreatedConfig {
  readonly name: string;
  readonly value: string;
  /** Whether the topic inherits the value. */
  readonly isDefault: boolean;
  /** Where an inherited value comes from, unless it is the built-in default. Older builds omit and ignore this. */
  readonly source?: SettingSource;
}
