/** The exact SASL messages that the client sends, and the server responses that it rejects. */
import { expect, test } from "vitest";
import { beginSasl, type SaslStep } from "../../../src/protocol/security/sasl-client.js";

const text = (bytes: Uint8Array) => Buffer.from(bytes).toString("utf8");
const said = (step: SaslStep) => (step === "done" ? step : text(step.say));
const NONCE = "rOprNGfwEbeRWgbNEkqO";
const scram = (user: string, password: string) => beginSasl({ mechanism: "SCRAM-SHA-256", user, password }, NONCE);
const SERVER_FIRST = `r=${NONCE}%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096`;

test("PLAIN: the client sends only the user name and the password, in one message", () => {
  const exchange = beginSasl({ mechanism: "PLAIN", user: "alice", password: "päss" }, "");
  expect(text(exchange.first)).toBe("\0alice\0päss");
  expect(exchange.next(new Uint8Array(0))).toBe("done");
});

test("SCRAM: the client's messages match the example in RFC 7677", () => {
  const exchange = scram("user", "pencil");
  expect(text(exchange.first)).toBe(`n,,n=user,r=${NONCE}`);
  expect(said(exchange.next(Buffer.from(SERVER_FIRST)))).toBe(
    `c=biws,r=${NONCE}%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=`,
  );
  expect(exchange.next(Buffer.from("v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="))).toBe("done");
});

test("SCRAM: a comma in a user name is escaped", () => {
  expect(text(scram("a,b=c", "x").first)).toBe(`n,,n=a=2Cb=3Dc,r=${NONCE}`);
});

test.each([["v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95H4="], ["v="], [""]])(
  "SCRAM: a server that does not know the password is rejected: <%s>",
  (last) => {
    const exchange = scram("user", "pencil");
    exchange.next(Buffer.from(SERVER_FIRST));
    expect(() => exchange.next(Buffer.from(last))).toThrow("the server's SCRAM signature is invalid");
  },
);

test.each([
  ["r=another,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096", "nonce does not match"],
  [`r=${NONCE},s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096`, "nonce does not match"],
  ["", "nonce does not match"],
  [`r=${NONCE}x,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4095`, "4095 is not safe"],
  [`r=${NONCE}x,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=2000000000`, "2000000000 is not safe"],
  [`r=${NONCE}x,s=W22ZaJ0SNY7soEsUEjb6gQ==`, "iteration count missing"],
])("SCRAM: no proof is sent for the invalid challenge <%s>", (first, wrong) => {
  expect(() => scram("user", "pencil").next(Buffer.from(first))).toThrow(wrong);
});

test("OAUTHBEARER: the token is sent with its extensions, and a rejection is acknowledged", () => {
  const exchange = beginSasl(
    { mechanism: "OAUTHBEARER", token: () => "abc.def.ghi", extensions: new Map([["traceId", "7"]]) },
    "",
  );
  expect(text(exchange.first)).toBe("n,,\u0001auth=Bearer abc.def.ghi\u0001traceId=7\u0001\u0001");
  expect(exchange.next(new Uint8Array(0))).toBe("done");
  expect(said(exchange.next(Buffer.from('{"status":"invalid_token"}')))).toBe("\u0001");
});
