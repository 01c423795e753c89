/**
 * The exact responses of Apache Kafka to every API and version, sent when the broker expects a SASL token.
 * fixtures/login-interrupted.ndjson.gz holds the requests and responses; `answer` is null if the connection closes
 * without a response. `npm run kafka:record -- VERSION --only errors` records them.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { errorResponse } from "../../../src/broker/server/error-responses.js";
import { APIS } from "../../../src/protocol/wire/supported-apis.js";
import { errorCode } from "../../../src/protocol/wire/errors.js";
import { decodeResponse, encodeResponseFrame } from "../../../src/protocol/wire/frame.js";
import type { Message } from "../../../src/protocol/wire/message.js";

interface Line {
  readonly api: number;
  readonly version: number;
  readonly ask: string;
  readonly answer: string | null;
}

const CORRELATION_ID = 7;
const LINES = gunzipSync(readFileSync(join(__dirname, "../../fixtures/login-interrupted.ndjson.gz")))
  .toString()
  .trim()
  .split("\n")
  .map((line) => JSON.parse(line) as Line);

/** Kafka collects the topics and users of these APIs in hash tables, so their order is unspecified. */
const UNORDERED: readonly string[] = ["Produce", "WriteTxnMarkers", "AlterUserScramCredentials"];
/**
 * For these APIs Kafka can fail while it builds the error response. Kontiki does not reproduce the missing response.
 */
const UNANSWERED: readonly string[] = ["Produce", "DescribeAcls", "DescribeUserScramCredentials"];

test.each(APIS.filter(({ name }) => name !== "SaslAuthenticate").map((api) => [api.name, api] as const))(
  "%s reports an error in the same fields as Kafka",
  (name, { request, response }) => {
    const lines = LINES.filter(({ api, version }) => api === request.key && request.speaks(version));
    expect(new Set(lines.map(({ version }) => version)).size).toBe(request.versions[1] - request.versions[0] + 1);
    for (const { api, version, ask, answer } of lines) {
      const body = errorResponse(api, version, Buffer.from(ask, "hex"), {
        errorCode: errorCode("ILLEGAL_SASL_STATE"),
        why: `Unexpected Kafka request of type ${name.replaceAll(/(?<!^)[A-Z]/g, "_$&").toUpperCase()} during SASL authentication.`,
        meaning: "Request is not valid given the current SASL state.",
      });
      if (answer === null) {
        expect(UNANSWERED).toContain(name);
        continue;
      }
      const ours = Buffer.concat(encodeResponseFrame(api, version, CORRELATION_ID, body ?? expect.fail("no answer")));
      if (!UNORDERED.includes(name)) expect([version, ours.toString("hex")]).toEqual([version, answer]);
      const read = (frame: Buffer) =>
        sorted(decodeResponse(response as Message<unknown, unknown>, version, frame.subarray(4)).body);
      expect(read(ours)).toEqual(read(Buffer.from(answer, "hex")));
    }
  },
);

/** Serializes the value with every array sorted by the text of its items. */
function sorted(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(sorted).sort().join()}]`;
  if (typeof value !== "object" || value === null) return String(value);
  return `{${Object.entries(value)
    .map(([name, field]) => `${name}:${sorted(field)}`)
    .join()}}`;
}
