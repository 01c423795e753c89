/** Injects failures into a command's requests, and checks how it ends. */
import { expect, onTestFinished, vi } from "vitest";
import { UsageError, UserError } from "../../../src/client/cluster/errors.js";
import { KafkaClient } from "../../../src/client/cluster/kafka-client.js";

/** Until the test ends, `handle` produces the response to each request of this API. `send` forwards one to the broker. */
export function intercept<Body>(
  api: { readonly key: number },
  handle: (body: Body, send: (body: Body) => Promise<unknown>) => unknown,
): void {
  const ask = Reflect.get(KafkaClient.prototype, "ask") as (...args: unknown[]) => Promise<unknown>;
  const spy = vi.spyOn(KafkaClient.prototype, "ask").mockImplementation(function (this: KafkaClient, ...args) {
    const [request, response, body, version] = args;
    const send = (sent: unknown) => ask.call(this, request, response, sent, version);
    return request.key === api.key ? Promise.resolve(handle(body as Body, send)) : send(body);
  });
  onTestFinished(() => spy.mockRestore());
}

/** The command throws the kind of error that the CLI prints without a stack trace, with exit code 1. */
export async function expectFailure(command: Promise<unknown>, message: string | RegExp): Promise<void> {
  await expect(command).rejects.toThrow(message);
  await expect(command).rejects.toBeInstanceOf(UserError);
  await expect(command).rejects.not.toBeInstanceOf(UsageError);
}
