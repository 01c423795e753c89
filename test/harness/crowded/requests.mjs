/** Single requests, which nothing retries, so that every error is seen. */
import { errorName } from "../../../dist/protocol/wire/errors.js";
import { RawClient } from "../../bench/lib/raw-client.mjs";

/** As long as Kafka's Java client waits. */
const TIMEOUT_MS = 30_000;

export class Requests extends RawClient {
  async ask(address, request, response, version, value) {
    const link = await this.link(address);
    const timer = setTimeout(() => link.socket.destroy(), TIMEOUT_MS);
    return link.ask(request, response, version, value).finally(() => clearTimeout(timer));
  }
}

/** @throws an error whose `type` is the name of the first error code, as those of kafkajs */
export function check(...results) {
  const failed = results.find(({ errorCode }) => errorCode !== 0);
  if (failed !== undefined)
    throw Object.assign(new Error(failed.errorMessage ?? ""), { type: errorName(failed.errorCode) });
}
