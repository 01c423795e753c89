/**
 * A topic's max.message.bytes may have been lowered after a larger batch was written. The copy then raises the target's for as long as it runs, as a restore does.
 * A target whose limit is below the source's was given that on purpose, and keeps it.
 */
import { commandOn } from "../common/advice.js";
import { answered, isDenied, Retriable, type UserError } from "../../client/cluster/errors.js";
import { errorOf, grantAdvice, permissionOn } from "../../client/cluster/refusals.js";
import { incrementalAlterConfigs } from "../../client/admin/configs.js";
import { hasFailed } from "../../client/admin/results.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import type { Sides } from "./partition.js";
import { settingsOf } from "./topics.js";

const LIMIT = "max.message.bytes";
/** The copy has ended, and a person waits. */
const SET_BACK_MS = 10_000;

interface Raised {
  /** The topic's own value before; null: it had the brokers' default. */
  readonly was: string | null;
  readonly bytes: number;
}

export class SizeLimits {
  readonly #raised = new Map<string, Raised>();
  /** One change at a time: the next must not take a raised limit for the topic's own. */
  #turn: Promise<unknown> = Promise.resolve();

  constructor(readonly sides: Sides) {}

  /** @param refusal MESSAGE_TOO_LARGE for a batch of so many bytes. @returns Retriable if the limit is raised, or else the refusal */
  raise(topic: string, bytes: number, refusal: UserError): Promise<UserError> {
    const raising = this.#turn.then(() => this.#raise(topic, bytes, refusal));
    this.#turn = raising.catch(() => undefined);
    return raising;
  }

  /** Never fails: where it cannot, it names the command. */
  async setBack(): Promise<void> {
    const { target, warn } = this.sides;
    for (const [topic, { was }] of this.#raised) {
      if ((await answered(this.#set(topic, was, SET_BACK_MS))) !== null) continue;
      const change = was === null ? `--remove-config ${LIMIT}` : `--config ${LIMIT}=${was}`;
      warn(
        `${topic} still has its temporarily raised ${LIMIT}: revert it with "${target.aim(commandOn("topics alter", topic, change))}"`,
      );
    }
  }

  async #raise(topic: string, bytes: number, refusal: UserError): Promise<UserError> {
    const { source, target, warn } = this.sides;
    const again = new Retriable(`the raised ${LIMIT} of ${topic} has not taken effect yet`).inCluster("target");
    const before = this.#raised.get(topic);
    const [theirs, own] = [await limitOf(source, topic), await limitOf(target, topic)];
    if (own.bytes >= bytes && before === undefined) return refusal;
    if (before === undefined && own.bytes < theirs.bytes) return refusal;
    const wanted = Math.max(bytes, before?.bytes ?? 0);
    // This comes first, since a change whose response is lost may have been made.
    this.#raised.set(topic, { was: before === undefined ? own.was : before.was, bytes: wanted });
    try {
      if (own.bytes < wanted) await this.#set(topic, String(wanted), 0);
    } catch (error) {
      if (!isDenied(error)) throw error;
      if (before === undefined) this.#raised.delete(topic);
      const advice = grantAdvice(permissionOn(target, { topic }, "alter-configs"));
      return refusal.append(
        `. The copy raises the limit automatically if the user is authorized to change topic settings${advice}`,
      );
    }
    if (before === undefined)
      warn(
        `${topic} has a batch of ${bytes} bytes, above its ${LIMIT}=${own.bytes}: the target's limit is raised until the copy ends`,
      );
    return again;
  }

  #set(topic: string, value: string | null, forMs: number): Promise<boolean> {
    return this.sides.target.anyBroker(async (client) => {
      const [result] = await incrementalAlterConfigs(client, [
        { type: "topic", name: topic, configs: [[LIMIT, value]] },
      ]);
      if (hasFailed(result)) throw errorOf(`${LIMIT} of ${topic}`, result);
      return true;
    }, forMs);
  }
}

async function limitOf(side: ClusterClient, topic: string): Promise<Raised> {
  const setting = (await settingsOf(side, topic)).find(({ name }) => name === LIMIT);
  return { was: setting?.isOwn === true ? setting.value : null, bytes: Number(setting?.value ?? Infinity) };
}
