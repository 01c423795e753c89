/** Authorization and parameter limits of the API behind `kontiki trace slow`. */
import { expect, test } from "vitest";
import type { BrokerServices } from "../../../../src/broker/server/api-handler-dependencies.js";
import { HANDLERS } from "../../../../src/broker/server/handler-table.js";
import { ADVERTISED } from "../../../../src/protocol/wire/supported-apis.js";
import { errorName } from "../../../../src/protocol/wire/errors.js";
import { TraceSlowRequest } from "../../../../src/protocol/wire/internal/trace-slow-requests.js";
import { requestContext } from "../request-context.js";

async function ask(asked: { readonly forMs: number; readonly overMs: number }, right = "alter cluster") {
  const tracing = { recorder: null };
  const allows = (_: unknown, operation: string, type: string) => `${operation} ${type}` === right;
  const context = requestContext({ authorizer: { allows, allowsAny: () => false } });
  const body = TraceSlowRequest.toBytes(asked, 0);
  const services = { tracing } as unknown as BrokerServices; // the only service that is used before a trace starts
  const answer = await HANDLERS.get(TraceSlowRequest.key)?.handle(services, body, context);
  return errorName((answer?.body as { readonly errorCode?: number }).errorCode ?? 0);
}

test("tracing needs ALTER on the cluster, and DESCRIBE is not enough", async () => {
  const asked = { forMs: 0, overMs: 20 };
  expect(await ask(asked)).toBe("NONE");
  expect(await ask(asked, "describe cluster")).toBe("CLUSTER_AUTHORIZATION_FAILED");
});

test("a trace with an invalid duration or threshold is rejected", async () => {
  for (const asked of [
    { forMs: 600_001, overMs: 20 },
    { forMs: -1, overMs: 20 },
    { forMs: 0, overMs: NaN },
    { forMs: 0, overMs: -1 },
  ])
    expect(await ask(asked), JSON.stringify(asked)).toBe("INVALID_REQUEST");
});

test("the trace API is not advertised, because some clients index an array by API key", () =>
  expect(Math.max(...ADVERTISED.map(({ key }) => key))).toBeLessThan(100));
