/** The minimal HTTP parsing that is needed to fetch a JWKS. */
import { expect, test } from "vitest";
import { readHttpResponse } from "../../../../src/protocol/security/sasl/jwks-http-response-parser.js";

function read(text: string, hasEnded = false) {
  const answer = readHttpResponse(Buffer.from(text, "latin1"), hasEnded);
  return answer === null || "wrong" in answer ? answer : [answer.status, Buffer.from(answer.body).toString()];
}

const WHOLE: readonly (readonly [string, string])[] = [
  ["a length", "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello"],
  ["chunks", "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nhe\r\n3;x=y\r\nllo\r\n0\r\n\r\n"],
];

test.each(WHOLE)("a response with %s is complete at its last byte, and not before", (_, text) => {
  expect(read(text)).toEqual([200, "hello"]);
  // bytes after the last chunk are irrelevant
  const least = text.indexOf("0\r\n\r\n") > 0 ? text.indexOf("0\r\n\r\n") + 3 : text.length;
  for (let end = 0; end < least; end++) expect(read(text.slice(0, end)), text.slice(0, end)).toBeNull();
  expect(read(text.slice(0, text.indexOf("\r\n\r\n") + 5), true)).toEqual({ wrong: "the response is incomplete" });
});

test("without a length or chunks, the body extends to the end of the connection", () => {
  expect(read("HTTP/1.0 404 Not Found\r\n\r\nhello")).toBeNull();
  expect(read("HTTP/1.0 404 Not Found\r\n\r\nhello", true)).toEqual([404, "hello"]);
});

test("a non-HTTP response and an endless header section are rejected", () => {
  const wrong = { wrong: "the response is not valid HTTP" };
  expect(read("SSH-2.0-OpenSSH\r\n\r\n")).toEqual(wrong);
  expect(read("", true)).toEqual(wrong);
  expect(read(`HTTP/1.1 200 OK\r\n${"x".repeat(70_000)}`)).toEqual(wrong);
  expect(read("HTTP/1.1 200 OK\r\nContent-Length: -1\r\n\r\nx", true)).toEqual({ wrong: "the response is incomplete" });
});
