/** SASL settings: which take effect, and which prevent startup with a message that says what to do. */
import { describe, expect, test } from "vitest";
import { ALLOWED_URLS, withAllowedUrls } from "../../../src/node/security/oauth-allowed-urls.js";
import { readAdministrator, readSaslServing } from "../../../src/node/security/listener-sasl-settings.js";
import { Authority } from "../../protocol/security/certificates.js";
import { readSettings } from "../../../src/node/settings.js";

const NODE = {
  listeners: "CLIENTS://:9092",
  "listener.security.protocol.map": "CLIENTS:SASL_SSL",
  "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-512",
};
const PLAIN_MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule required";
const BEARER = {
  "sasl.enabled.mechanisms": "OAUTHBEARER",
  "sasl.oauthbearer.jwks.endpoint.url": "https://id.example.com/certs",
};

function serving(more: { readonly [name: string]: string }, protocol: "SASL_SSL" | "SASL_PLAINTEXT" = "SASL_SSL") {
  const { settings } = readSettings(new Map(Object.entries({ ...NODE, ...more })));
  return readSaslServing(settings.of("CLIENTS"), "CLIENTS", protocol);
}

test("defaults are Kafka's", () => {
  expect(serving({})).toMatchObject({
    mechanisms: ["PLAIN", "SCRAM-SHA-512"],
    receiveMaxBytes: 524_288,
    failureDelayMs: 100,
    administrator: null,
    tokens: null,
    notes: [],
  });
  expect(serving({}).maxReauthMs("PLAIN")).toBe(0);
  expect(serving(BEARER).tokens).toMatchObject({
    keysUrl: "https://id.example.com/certs",
    refreshMs: 3_600_000,
    audience: [],
    issuer: null,
    clockSkewMs: 30_000,
    scopeClaim: "scope",
    subjectClaim: "sub",
  });
});

test("PLAIN users are parsed from JAAS syntax, across several lines and with quotes", () => {
  const jaas = `${PLAIN_MODULE}\n  username="admin" password="x"\n  user_alice="a;\\"b\\"=c"\n  user_bob='d';`;
  expect(serving({ "listener.name.clients.plain.sasl.jaas.config": jaas }).plainUsers).toEqual(
    new Map([
      ["alice", 'a;"b"=c'],
      ["bob", "d"],
    ]),
  );
});

test("a mechanism of a listener has its own settings", () => {
  const { maxReauthMs } = serving({
    "connections.max.reauth.ms": "1000",
    "listener.name.clients.connections.max.reauth.ms": "2000",
    "listener.name.clients.plain.connections.max.reauth.ms": "3000",
  });
  expect([maxReauthMs("PLAIN"), maxReauthMs("SCRAM-SHA-512")]).toEqual([3_000, 2_000]);
});

test("Kafka's OAUTHBEARER classes map to the built-in implementation", () => {
  const name = "org.apache.kafka.common.security.oauthbearer";
  expect(
    serving({
      ...BEARER,
      "listener.name.clients.oauthbearer.sasl.server.callback.handler.class": `${name}.OAuthBearerValidatorCallbackHandler`,
      "listener.name.clients.oauthbearer.sasl.login.callback.handler.class": `${name}.secured.OAuthBearerLoginCallbackHandler`,
      "listener.name.clients.oauthbearer.sasl.jaas.config": `${name}.OAuthBearerLoginModule required;`,
    }).mechanisms,
  ).toEqual(["OAUTHBEARER"]);
});

test("keys may be fetched over plain HTTP from an explicitly allowed URL, with a warning in the log", () => {
  const { tokens, notes } = serving({
    ...BEARER,
    "sasl.oauthbearer.jwks.endpoint.url": "http://id:8080/certs",
    "kontiki.sasl.oauthbearer.allowed.urls": "http://other/certs, http://id:8080/certs",
  });
  expect(tokens?.keysUrl).toBe("http://id:8080/certs");
  expect(notes).toEqual([expect.stringMatching(/the JWKS endpoint is not encrypted/)]);
});

test("Java's system property for allowed URLs is honoured, but the setting takes precedence", () => {
  const java = new Map([["org.apache.kafka.sasl.oauthbearer.allowed.urls", "http://id/certs"]]);
  const allowed = (given: readonly (readonly [string, string])[], properties: ReadonlyMap<string, string>) =>
    withAllowedUrls(readSettings(new Map(given)).settings, properties).list(ALLOWED_URLS);
  expect(allowed([], java)).toEqual(["http://id/certs"]);
  expect(allowed([[ALLOWED_URLS, "http://own/certs"]], java)).toEqual(["http://own/certs"]);
  expect(allowed([], new Map())).toEqual([]);
});

test("the trust store for the JWKS endpoint is read from the JAAS options", () => {
  const { certificate } = Authority.create();
  const module = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required";
  const jaas = `${module} ssl.truststore.type="PEM" ssl.truststore.certificates="${certificate.replaceAll("\n", "\\n")}";`;
  const trusted = serving({ ...BEARER, "sasl.jaas.config": jaas }).tokens?.tls.current();
  expect(trusted?.authorities?.trim()).toBe(certificate.trim());
  expect(serving(BEARER).tokens?.tls.current()).toEqual({ own: null, authorities: null });
});

test("risky or ineffective settings cause a note, but do not prevent startup", () => {
  expect(serving({}, "SASL_PLAINTEXT").notes).toEqual([expect.stringMatching(/passwords unencrypted/)]);
  expect(serving({ "sasl.mechanism.inter.broker.protocol": "PLAIN" }).notes).toEqual([
    expect.stringMatching(/sasl.mechanism.inter.broker.protocol has no effect in Kontiki/),
  ]);
});

describe("startup fails", () => {
  test.each<[string, { readonly [name: string]: string }, RegExp]>([
    [
      "Kerberos",
      { "sasl.enabled.mechanisms": "GSSAPI,PLAIN" },
      /GSSAPI \(Kerberos\) is not supported; the mechanisms are PLAIN/,
    ],
    ["no such mechanism", { "sasl.enabled.mechanisms": "SCRAM-SHA-1" }, /unknown mechanism SCRAM-SHA-1/],
    ["no mechanism", { "sasl.enabled.mechanisms": "" }, /no client could authenticate/],
    ["no keys", { "sasl.enabled.mechanisms": "OAUTHBEARER" }, /sasl.oauthbearer.jwks.endpoint.url is required/],
    [
      "keys in the clear",
      { ...BEARER, "sasl.oauthbearer.jwks.endpoint.url": "http://id/certs" },
      /must begin with https.* add kontiki.sasl.oauthbearer.allowed.urls=http:\/\/id\/certs/,
    ],
    [
      "keys in the clear from somewhere else than is allowed",
      {
        ...BEARER,
        "sasl.oauthbearer.jwks.endpoint.url": "http://id/certs",
        "kontiki.sasl.oauthbearer.allowed.urls": "http://id/,http://id/certs/",
      },
      /must begin with https/,
    ],
    ["keys from nowhere", { ...BEARER, "sasl.oauthbearer.jwks.endpoint.url": "certs" }, /must begin with https/],
    [
      "Java code",
      { "sasl.server.callback.handler.class": "com.example.Users" },
      /names a Java class, which Kontiki cannot load/,
    ],
    ["a text that is no JAAS", { "sasl.jaas.config": `${PLAIN_MODULE} user_a="s3cret"` }, /semicolon is missing/],
    [
      "another's module",
      { "listener.name.clients.scram-sha-512.sasl.jaas.config": `${PLAIN_MODULE};` },
      /has PlainLoginModule, but SCRAM-SHA-512 requires ScramLoginModule/,
    ],
    ["an administrator without a password", { "kontiki.admin.user": "root" }, /add kontiki.admin.password/],
    ["a password without an administrator", { "kontiki.admin.password": "s3cret" }, /add kontiki.admin.user/],
  ])("%s", (_, more, why) => {
    expect(() => serving(more)).toThrow(why);
    expect(() => serving(more)).not.toThrow(/s3cret/);
  });

  test("with the default mechanism, which is Kerberos", () => {
    const { settings } = readSettings(new Map([["listeners", "CLIENTS://:9092"]]));
    expect(() => readSaslServing(settings, "CLIENTS", "SASL_SSL")).toThrow(/add sasl.enabled.mechanisms=SCRAM-SHA-512/);
  });
});

test("an administrator needs both a user name and a password, or neither", () => {
  const read = (given: readonly (readonly [string, string])[]) =>
    readAdministrator(readSettings(new Map(given)).settings);
  expect(read([])).toBeNull();
  expect(
    read([
      ["kontiki.admin.user", "root"],
      ["kontiki.admin.password", " with blanks "],
    ]),
  ).toMatchObject({ name: "root" });
});
