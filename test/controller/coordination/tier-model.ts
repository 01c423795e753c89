/** A controller model whose brokers 1 to 3 have a bucket. */
import type {
  AdminCommand,
  ConfigAlteration,
  NewTopic,
} from "../../../src/controller/coordination/admin-command-types.js";
import { decideAdmin } from "../../../src/controller/coordination/decide/dispatch-admin-command.js";
import { DEFAULT_FEATURE_LEVEL } from "../../../src/controller/metadata/records.js";
import { Model } from "./model.js";

type Settings = Readonly<Record<string, string | null>>;
export const ENABLE = "remote.storage.enable";
export const TIERED = { [ENABLE]: "true" };

const listed = (settings: Settings) => Object.entries(settings).map(([name, value]) => ({ name, value }));

export function newTopic(name: string, settings: Settings = TIERED, partitions = 1): NewTopic {
  return { name, partitions, replicationFactor: 3, assignments: [], configs: listed(settings) };
}

export function alteration(name: string, settings: Settings, type: "topic" | "broker" = "topic"): ConfigAlteration {
  return {
    type,
    name,
    operations: listed(settings).map((one) => ({ ...one, op: one.value === null ? "delete" : "set" })),
  };
}

export class TierModel extends Model {
  constructor(settings: Readonly<Record<string, string>> = {}, level = DEFAULT_FEATURE_LEVEL) {
    super(settings, level);
    this.up(1, 2, 3);
  }

  override registering(...given: Parameters<Model["registering"]>) {
    return { ...super.registering(...given), hasBucket: given[0] <= 3 };
  }

  /** @returns the error and message of each result */
  run(command: AdminCommand): string {
    const { results } = this.do(decideAdmin(this.image, command, this.context));
    return results.map(({ error, message }) => (message === null ? error : `${error}: ${message}`)).join();
  }

  create(...topic: Parameters<typeof newTopic>): string {
    return this.run({ kind: "create-topics", topics: [newTopic(...topic)], validateOnly: false });
  }

  alter(...resources: readonly ConfigAlteration[]): string {
    return this.run({ kind: "incremental-alter-configs", resources, validateOnly: false });
  }

  tier(name: string) {
    return this.image.tiers.topics.get(this.image.topic(name)?.id ?? "");
  }
}
