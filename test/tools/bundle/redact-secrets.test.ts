/** What is redacted from a support bundle, and what must be kept. */
import { type Config } from "../../../src/client/admin/configs.js";
import { expect, test } from "vitest";
import { HIDDEN, scrubbed, scrubbedData, shownValue } from "../../../src/tools/bundle/redact-secrets.js";

test.each([
  'org.apache.kafka.common.security.plain.PlainLoginModule required username="a" user_bob="S3CR3T";',
  'com.example.Module required user_bob="two S3CR3T";',
  "https://bob:S3CR3T@idp.example/keys",
  "https://bob:a/S3CR3T@b#@idp.example/keys",
  "https://S3CR3T@idp.example",
  "zookeeper.connect  bob:S3CR3T@zk-1:2181",
  "https://idp.example/keys?sig=S3CR3T&x=1",
  "ssl.keystore.pasword=S3CR3T: unknown setting",
  'db_password = "two S3CR3T"',
  '{"client_secret": "two S3CR3T"}',
  'rate{client_id="app token=S3CR3T"} 1',
  'rate{client_id="app password=\\"two S3CR3T\\""} 1',
  "API-KEY:S3CR3T",
  "Authorization: Bearer abcS3CR3Tdef",
  "refused eyJhbGciOi.eyJS3CR3T.c2ln",
  "-----BEGIN PRIVATE KEY-----\nMIIES3CR3T\n-----END PRIVATE KEY-----",
  "cut off: -----BEGIN EC PRIVATE KEY-----\nMIIEvQIBADANBgkqS3CR3T",
  `${"x".repeat(40_000)}S3CR3T`,
  "the login with own-S3CR3T failed",
])("no secret remains in %.70s", (text) => {
  expect(scrubbed(text, ["own-S3CR3T"])).not.toContain("S3CR3T");
  expect(JSON.stringify(scrubbedData({ a: [{ [text]: text }] }, ["own-S3CR3T"]))).not.toContain("S3CR3T");
});

test.each([
  "PLAINTEXT://kafka-1:9092,SSL://[::1]:9093",
  "1@kafka-1:9093,2@kafka-2:9093",
  "User:admin;User:bob@example.com",
  "password-resets-3: node 2 was elected",
  "cannot describe topic token: TOPIC_AUTHORIZATION_FAILED",
  'kafka_log_size{topic="secrets",partition="3"} 12',
  "kafka is down",
])("%s is not redacted", (text) => expect(scrubbed(text, ["kafka"])).toBe(text));

test("control characters cannot move a reader's cursor", () => {
  expect(scrubbed("a\u001b[2Jb\rc\nd")).toBe("a\ufffd[2Jb\ufffdc\nd");
});

test("a setting's value is shown only if its type and its name are harmless", () => {
  const [unknown, string, long] = ["unknown", "string", "long"] as const;
  const shown = (name: string, type: Config["type"], isSensitive = false) =>
    shownValue({ name, value: "123456", isSensitive, type });
  const hidden = [
    shown("ssl.keystore.pin", unknown),
    shown("plugin.s3.secret", string),
    shown("listener.name.a.sasl.jaas.config", string),
    shown("log.dirs", string, true),
  ];
  expect(new Set(hidden)).toEqual(new Set([HIDDEN]));
  const open = [
    shown("delegation.token.max.lifetime.ms", long),
    shown("ssl.keystore.location", string),
    shown("ssl.client.auth", string),
    shown("authorizer.class.name", string),
  ];
  expect(new Set(open)).toEqual(new Set(["123456"]));
});
