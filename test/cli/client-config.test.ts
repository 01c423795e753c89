/** How `--command-config` reads the client configuration files of Kafka's tools. Errors must contain no secrets. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, expect, test } from "vitest";
import { readClientConfig } from "../../src/cli/connect/client-config.js";

const folder = mkdtempSync(join(tmpdir(), "kontiki-client-config-"));
afterAll(() => rmSync(folder, { recursive: true }));
const file = join(folder, "client.properties");

function read(...lines: readonly string[]) {
  writeFileSync(file, lines.join("\n"));
  return readClientConfig(file, { SECRET_OF_ALICE: 'of "alice";' }, [{ host: "a", port: 9092 }]);
}
const SCRAM = "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required";
const PLAIN = "sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required";
const BEARER = "sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required";

test("a file without security settings is accepted", () => {
  expect(read("bootstrap.servers=a:9092", "request.timeout.ms=5000")).toEqual({ file, tls: null, sasl: null });
});

test.each([
  ["PLAIN", PLAIN],
  ["SCRAM-SHA-256", SCRAM],
  ["SCRAM-SHA-512", SCRAM],
])("a user name and password are read for %s", (mechanism, module) => {
  const lines = [`sasl.mechanism=${mechanism}`, `${module} \\`, '  username="alice" \\', '  password="s3cret";'];
  expect(read("security.protocol=SASL_PLAINTEXT", ...lines).sasl).toEqual({
    mechanism,
    user: "alice",
    password: "s3cret",
  });
});

test("the administrator is read from a node's settings, with the password from the environment", () => {
  const lines = ["kontiki.admin.user=alice", "kontiki.admin.password=${env:SECRET_OF_ALICE}"];
  const providers = [
    "config.providers=env",
    "config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider",
  ];
  expect(read("security.protocol=SASL_PLAINTEXT", ...providers, ...lines).sasl).toEqual({
    mechanism: "SCRAM-SHA-512",
    user: "alice",
    password: 'of "alice";',
  });
});

test("a token is read directly, or from a file that may change before each authentication", () => {
  const head = ["security.protocol=SASL_PLAINTEXT", "sasl.mechanism=OAUTHBEARER"];
  const tokenOf = ({ sasl }: ReturnType<typeof read>) => (sasl?.mechanism === "OAUTHBEARER" ? sasl.token() : null);
  expect(tokenOf(read(...head, `${BEARER} token="a.b.c";`))).toBe("a.b.c");
  const kept = join(folder, "the token.jwt");
  writeFileSync(kept, "d.e.f\n");
  const login = read(...head, `${BEARER};`, `sasl.oauthbearer.token.endpoint.url=${pathToFileURL(kept).href}`);
  expect(tokenOf(login)).toBe("d.e.f");
  writeFileSync(kept, "g.h.i\n");
  expect(tokenOf(login)).toBe("g.h.i");
});

test.each([
  [["security.protocol=TLS"], "security.protocol=TLS is not one of PLAINTEXT, SSL, SASL_PLAINTEXT, SASL_SSL"],
  [["security.protocol=SASL_PLAINTEXT"], "sasl.mechanism is missing"],
  [["security.protocol=SASL_PLAINTEXT", "sasl.mechanism=GSSAPI"], "sasl.mechanism=GSSAPI is not supported"],
  [["security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN"], "sasl.jaas.config is missing"],
  [
    ["security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN", `${PLAIN} required username="a" password="s3cret"`],
    "sasl.jaas.config: the final semicolon is missing",
  ],
  [
    ["security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN", `${SCRAM} username="a" password="s3cret";`],
    "sasl.jaas.config is for ScramLoginModule, but sasl.mechanism=PLAIN requires PlainLoginModule",
  ],
  [
    ["security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN", `${PLAIN} user="a" password="s3cret";`],
    'sasl.jaas.config: username="..." is missing',
  ],
  [
    [
      "security.protocol=SASL_PLAINTEXT",
      "sasl.mechanism=OAUTHBEARER",
      `${BEARER} clientSecret="s3cret";`,
      "sasl.oauthbearer.token.endpoint.url=https://login.example.com",
    ],
    "tokens are not fetched over HTTP from https://login.example.com: save the token in a file",
  ],
  [["security.protocol=ssl", "ssl.crl.location=revoked.pem"], "ssl.crl.location is not supported"],
  [["security.protocol=ssl", "ssl.ca.location=none.pem"], "ssl.ca.location: file none.pem does not exist"],
  [["security.protocl=SSL"], "security.protocl appears to request TLS or SASL"],
  [["topic.blacklist=orders"], "topic.blacklist is not supported"],
  [["ssl.engine.factory.class=com.example.Engine"], "ssl.engine.factory.class names a Java class"],
])("%j is rejected", (lines, wrong) => {
  const attempt = () => read(...lines);
  expect(attempt).toThrow(wrong);
  expect(attempt).not.toThrow("s3cret");
});

test("kcat's credentials are read as kcat reads them, with literal backslashes", () => {
  const lines = ["sasl.mechanisms=PLAIN", "sasl.password=a\\tb\\", "sasl.username=CORP\\user "];
  expect(read("security.protocol=sasl_plaintext", ...lines).sasl).toEqual({
    mechanism: "PLAIN",
    user: "CORP\\user",
    password: "a\\tb\\",
  });
});

test("a list of client files is not mistaken for a node without security", () => {
  read("security.protocol=SSL");
  expect(() => readClientConfig(`${file},${file}`, {}, [])).toThrow("cannot be combined");
});

test("a missing file is an error", () => {
  expect(() => readClientConfig(join(folder, "none"), {}, [])).toThrow(`file ${join(folder, "none")} does not exist`);
});
