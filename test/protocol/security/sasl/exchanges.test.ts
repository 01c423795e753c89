/** How the server side of each SASL mechanism handles valid and invalid client messages. */
import { describe, expect, test } from "vitest";
import { decoyCredential } from "../../../../src/protocol/security/sasl/credential-lookup.js";
import { BearerExchange } from "../../../../src/protocol/security/sasl/bearer-exchange.js";
import { PlainExchange } from "../../../../src/protocol/security/sasl/plain.js";
import { ScramExchange } from "../../../../src/protocol/security/sasl/scram-exchange.js";
import type { Step } from "../../../../src/protocol/security/sasl/server-mechanism-interface.js";
import { clientProof, credentialOf, saltPassword } from "../../../../src/protocol/security/scram.js";

/** Formats a step as readable text. */
function told(step: Step): string {
  switch (step.do) {
    case "challenge":
      return `challenge ${Buffer.from(step.token).toString()}`;
    case "accept":
      return `accept ${step.user} ${Buffer.from(step.token).toString()}`;
    case "refuse":
      return `refuse ${step.user}: ${step.reason}`;
    case "check-password":
      return `check ${step.user} ${step.password}`;
    case "check-token":
      return `check ${step.token}`;
  }
}

describe("PLAIN", () => {
  const take = (message: string | Uint8Array) => told(new PlainExchange().take(Buffer.from(message as string)));
  test.each([
    ["\0alice\0secret", "check alice secret"],
    ["alice\0alice\0secret", "check alice secret"],
    ["\0älice=,\0pass wörd", "check älice=, pass wörd"],
    ["bob\0alice\0secret", "check alice secret"],
    ["\0alice", "refuse null: the message does not have three parts"],
    ["\0alice\0secret\0", "refuse null: the message does not have three parts"],
    ["", "refuse null: the message does not have three parts"],
    ["\0\0secret", "refuse null: no user name"],
    ["\0alice\0", "refuse alice: no password"],
    [`\0alice\0${"x".repeat(4_097)}`, "refuse alice: password too long"],
    [`\0${"x".repeat(1_025)}\0secret`, "refuse null: user name too long"],
  ])("%j", (message, step) => expect(take(message)).toBe(step));

  test("bytes that are not valid text are rejected", () =>
    expect(take(Buffer.from([0, 0x61, 0, 0xff]))).toBe("refuse null: the message is not valid UTF-8"));

  test("an authenticated user cannot act as another user", () => {
    const exchange = new PlainExchange();
    exchange.take(Buffer.from("bob\0alice\0secret"));
    expect(told(exchange.onVerified({ ok: true, user: "alice", untilMs: null }))).toBe(
      "refuse alice: authorization id differs from the user",
    );
  });

  test("a wrong password and an unknown user get the same error", () => {
    const exchange = new PlainExchange();
    exchange.take(Buffer.from("\0alice\0secret"));
    expect(exchange.onVerified({ ok: false, reason: "wrong" })).toMatchObject({
      do: "refuse",
      user: "alice",
      clientMessage: "Authentication failed: Invalid username or password",
    });
  });
});

describe("SCRAM", () => {
  const MECHANISM = "SCRAM-SHA-256";
  const SALTED = { salt: Buffer.from("W22ZaJ0SNY7soEsUEjb6gQ==", "base64"), iterations: 4096 };
  const saltedPassword = saltPassword(MECHANISM, "pencil", SALTED);
  const real = { ...credentialOf(MECHANISM, { ...SALTED, saltedPassword }), isReal: true };
  const secret = Buffer.from("of the cluster");
  const begin = (known = ["user", "a,b=c"]) =>
    new ScramExchange(MECHANISM, {
      nonce: "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0",
      credentialOf: (user) => (known.includes(user) ? real : decoyCredential(secret, MECHANISM, user)),
    });
  const FIRST = "n,,n=user,r=rOprNGfwEbeRWgbNEkqO";
  const ANSWER = "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096";
  const FINAL = "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";

  /** Runs a full exchange with the correct password, applying `change` to the client's final message. */
  function exchanged(first: string, change: (final: string) => string = (final) => final, exchange = begin()): Step {
    const step = exchange.take(Buffer.from(first));
    if (step.do !== "challenge") return step;
    const server = Buffer.from(step.token).toString();
    const [nonce = "", salt = "", iterations = ""] = server.split(",");
    const [flag, actFor, ...bare] = first.split(",");
    const binding = Buffer.from(`${flag},${actFor},`).toString("base64");
    const final = change(`c=${binding},${nonce}`);
    const known = { salt: Buffer.from(salt.slice(2), "base64"), iterations: Number(iterations.slice(2)) };
    const proof = clientProof(
      MECHANISM,
      saltPassword(MECHANISM, "pencil", known),
      `${bare.join(",")},${server},${final}`,
    );
    return exchange.take(Buffer.from(`${final},p=${proof.toString("base64")}`));
  }

  test("the server's messages match the example in RFC 7677", () => {
    const exchange = begin();
    expect(told(exchange.take(Buffer.from(FIRST)))).toBe(`challenge ${ANSWER}`);
    expect(told(exchange.take(Buffer.from(`${FINAL},p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=`)))).toBe(
      "accept user v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=",
    );
    expect(exchange.take(Buffer.from(`${FINAL},p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=`)).do).toBe("refuse");
  });

  test.each([
    ["n,,n=a=2Cb=3Dc,r=abc", "accept a,b=c"],
    ["y,,n=user,r=abc", "accept user"],
    ["n,a=user,n=user,r=abc", "accept user"],
    ["n,,n=user,r=abc,tokenauth=false", "accept user"],
    ["n,,n=user,r=abc,tokenauth=true", "refuse user: delegation tokens are not supported"],
    ["n,a=root,n=user,r=abc", "refuse user: authorization id differs from the user"],
    ["p=tls-unique,,n=user,r=abc", "refuse null: channel binding is not supported"],
    ["n,,n=us=er,r=abc", "refuse null: missing or invalid user name"],
    ["n,,n=,r=abc", "refuse null: missing or invalid user name"],
    ["n,,n=user,r=", "refuse null: malformed client-first message"],
    ["n,,m=ext,n=user,r=abc", "refuse null: malformed client-first message"],
    ["", "refuse null: malformed client-first message"],
  ])("%s: %s", (first, step) => expect(told(exchanged(first))).toContain(step));

  test("the client must echo the full nonce and the requested channel binding", () => {
    const refused = (change: (final: string) => string) => told(exchanged(FIRST, change));
    expect(refused((final) => `${final}x`)).toBe("refuse user: nonce mismatch");
    expect(refused(() => "c=biws,r=rOprNGfwEbeRWgbNEkqO")).toBe("refuse user: nonce mismatch");
    expect(refused(() => "c=biws,r=")).toBe("refuse user: nonce mismatch");
    expect(refused((final) => final.replace("biws", "eSws"))).toBe("refuse user: malformed client-final message");
  });

  test("librdkafka before 2.6.1 sends its own part of the nonce twice", () => {
    const nonce = "r=rOprNGfwEbeRWgbNEkqO";
    expect(told(exchanged(FIRST, (final) => final.replace(nonce, `${nonce}${nonce.slice(2)}`)))).toContain(
      "accept user",
    );
  });

  test("an unknown user gets a stable salt and fails like a wrong password", () => {
    const challenge = (user: string) => told(begin([]).take(Buffer.from(`n,,n=${user},r=abc`)));
    expect(challenge("nobody")).toMatch(/^challenge r=abc[^,]+,s=[\w+/=]{30,},i=4096$/);
    expect(challenge("nobody")).toBe(challenge("nobody"));
    expect(challenge("nobody")).not.toBe(challenge("somebody"));
    expect(exchanged("n,,n=nobody,r=abc")).toMatchObject({ do: "refuse", clientMessage: null });
    expect(exchanged(FIRST, undefined, begin([]))).toMatchObject({ do: "refuse", clientMessage: null });
  });
});

describe("OAUTHBEARER", () => {
  const take = (message: string) => told(new BearerExchange().take(Buffer.from(message)));
  test.each([
    ["n,,\x01auth=Bearer a.b.c\x01\x01", "check a.b.c"],
    ["n,a=alice,\x01auth=bearer a.b.c\x01trace=1\x01\x01", "check a.b.c"],
    ["n,,\x01auth=Basic a.b.c\x01\x01", "refuse null: the message has no bearer token"],
    ["n,,\x01auth=Bearer a b\x01\x01", "refuse null: the message has no bearer token"],
    ["n,,\x01auth=Bearer a\x01auth=Bearer b\x01\x01", "refuse null: the message has no bearer token"],
    ["n,,\x01host=x\x01\x01", "refuse null: the message has no bearer token"],
    ["n,,auth=Bearer a.b.c", "refuse null: not an OAUTHBEARER message"],
    ["p=x,,\x01auth=Bearer a.b.c\x01\x01", "refuse null: not an OAUTHBEARER message"],
  ])("%j", (message, step) => expect(take(message)).toBe(step));

  test("a client is notified that its token is rejected, and acknowledges the error", () => {
    const exchange = new BearerExchange();
    exchange.take(Buffer.from("n,,\x01auth=Bearer a.b.c\x01\x01"));
    expect(told(exchange.onVerified({ ok: false, reason: "expired" }))).toBe('challenge {"status":"invalid_token"}');
    expect(exchange.take(Buffer.from("\x01"))).toMatchObject({
      do: "refuse",
      reason: "expired",
      clientMessage: '{"status":"invalid_token"}',
    });
  });

  test("a client can act only as the token's subject", () => {
    const judged = (id: string) => {
      const exchange = new BearerExchange();
      exchange.take(Buffer.from(`n,a=${id},\x01auth=Bearer a.b.c\x01\x01`));
      return told(exchange.onVerified({ ok: true, user: "alice", untilMs: 1 }));
    };
    expect(judged("alice")).toBe("accept alice ");
    expect(judged("root")).toBe("refuse alice: authorization id differs from the user");
  });
});
