/**
 * A topic's max.message.bytes may have been lowered after a larger batch was written. The copy then temporarily raises
 * the target's limit, as a restore does. A target limit below the source's is assumed to be intentional, and is kept.
 */
import { commandOn } from "../common/suggested-commands.js";
import { nullOnError, isDenied, Retriable, type UserError } from "../../client/cluster/errors.js";
import { errorOf, grantAdvice, permissionOn } from "../../client/cluster/error-responses.js";
import { incrementalAlterConfigs } from "../../client/admin/configs.js";
import { hasFailed } from "../../client/admin/results.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import type { Sides } from "./partition-copy.js";
import { settingsOf } from "./prepare-target-topics.js";
import { settingsChangedByOthers } from "./settings-changed-by-others.js";

const LIMIT = "max.message.bytes";
/** The timeout for reverting a limit. It is short because the copy has finished and the user is waiting. */
const SET_BACK_MS = 10_000;

interface Raised {
  /** The topic's previous override, or null if it used the broker default. */
  readonly was: string | null;
  readonly bytes: number;
}

export class SizeLimits {
  readonly #raised = new Map<string, Raised>();
  /** Serializes changes, so that a raised limit is not mistaken for the topic's original limit. */
  #turn: Promise<unknown> = Promise.resolve();

  constructor(readonly sides: Sides) {}

  /**
   * @param rejection the MESSAGE_TOO_LARGE error for a batch of size `bytes`
   * @returns a Retriable if the limit was raised, or else the original error
   */
  raise(topic: string, bytes: number, rejection: UserError): Promise<UserError> {
    const raising = this.#turn.then(() => this.#raise(topic, bytes, rejection));
    this.#turn = raising.catch(() => undefined);
    return raising;
  }

  /** Reverts the raised limits, unless an operator has changed them. On failure, prints the command that does so. */
  async setBack(): Promise<void> {
    const { target, warn } = this.sides;
    for (const [topic, { was, bytes }] of this.#raised) {
      if ((await settingsChangedByOthers(target, topic, new Map([[LIMIT, String(bytes)]]), SET_BACK_MS)).length > 0) {
        warn(`${topic} keeps its ${LIMIT}, which is not the value that the copy has set`);
        continue;
      }
      if ((await nullOnError(this.#set(topic, was, SET_BACK_MS))) !== null) continue;
      const change = was === null ? `--remove-config ${LIMIT}` : `--config ${LIMIT}=${was}`;
      warn(
        `${topic} still has its temporarily raised ${LIMIT}: revert it with "${target.aim(commandOn("topics alter", topic, change))}"`,
      );
    }
  }

  async #raise(topic: string, bytes: number, rejection: UserError): Promise<UserError> {
    const { source, target, warn } = this.sides;
    const again = new Retriable(`the raised ${LIMIT} of ${topic} has not taken effect yet`).inCluster("target");
    const before = this.#raised.get(topic);
    const [theirs, own] = [await limitOf(source, topic), await limitOf(target, topic)];
    if (own.bytes >= bytes && before === undefined) return rejection;
    if (before === undefined && own.bytes < theirs.bytes) return rejection;
    const wanted = Math.max(bytes, before?.bytes ?? 0);
    // Record the change before sending it, because it may take effect even if its response is lost.
    this.#raised.set(topic, { was: before === undefined ? own.was : before.was, bytes: wanted });
    try {
      if (own.bytes < wanted) await this.#set(topic, String(wanted), 0);
    } catch (error) {
      if (!isDenied(error)) throw error;
      if (before === undefined) this.#raised.delete(topic);
      const advice = grantAdvice(permissionOn(target, { topic }, "alter-configs"));
      return rejection.append(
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
