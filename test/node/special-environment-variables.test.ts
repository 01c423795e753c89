/**
 * The environment conventions of Kafka images: JAAS files, keystores in a secrets directory, and variables that match
 * no setting. Each security-related variable is honoured, reported or rejected.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { javaProperties } from "../../src/node/special-environment-variables.js";
import { loadSettings } from "../../src/node/load-settings.js";
import { withImageStores } from "../../src/node/security/container-keystores.js";
import { readSaslServing } from "../../src/node/security/listener-sasl-settings.js";
import { readSettings } from "../../src/node/settings.js";

type Texts = Readonly<Record<string, string>>;

const folder = mkdtempSync(join(tmpdir(), "kontiki-environment-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const NODE: Texts = {
  KAFKA_NODE_ID: "1",
  KAFKA_PROCESS_ROLES: "broker,controller",
  KAFKA_CONTROLLER_LISTENER_NAMES: "CONTROLLER",
  KAFKA_CONTROLLER_QUORUM_VOTERS: "1@localhost:9093",
  KAFKA_LOG_DIRS: "data",
};
const load = (listener: string, protocol: string, more: Texts = {}) =>
  loadSettings(null, {
    ...NODE,
    KAFKA_LISTENERS: `${listener}://:9092,CONTROLLER://:9093`,
    KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: `${listener}:${protocol},CONTROLLER:PLAINTEXT`,
    ...more,
  });

function file(name: string, text: string): string {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

describe("the JAAS file that KAFKA_OPTS names", () => {
  const PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule required";
  const jaas = file(
    "server_jaas.conf",
    `// users
KafkaServer {
  ${PLAIN} username="admin" password="x" user_alice="a\\"{b};" user_bob="\${bobs.password}";
  org.apache.kafka.common.security.scram.ScramLoginModule required;
};
outside.KafkaServer { ${PLAIN} user_carol="c"; };
Client { org.apache.zookeeper.server.auth.DigestLoginModule required username="z"; };
`,
  );
  const OPTION = "-Djava.security.auth.login.config";
  const sasl = (listener: string, more: Texts) => {
    const report = load(listener, "SASL_SSL", { KAFKA_SASL_ENABLED_MECHANISMS: "PLAIN,SCRAM-SHA-512", ...more });
    const { plainUsers } = readSaslServing(report.settings.of(listener), listener, "SASL_SSL");
    return { users: Object.fromEntries(plainUsers ?? []), warnings: report.warnings };
  };
  const ALL = { alice: 'a"{b};', bob: "b o b" };

  test.each([
    `${OPTION}=${jaas} -Dbobs.password="b o b"`,
    `-Xmx1g "${OPTION}=${jaas}" '-Dbobs.password=b o b'`,
    `"${OPTION}==file://${jaas.replace(/^\/?/, "/")}" -Dbobs.password="b o b"`,
  ])("names the users of PLAIN: %s", (options) => {
    expect(sasl("CLIENTS", { KAFKA_OPTS: options })).toEqual({ users: ALL, warnings: [] });
  });

  const options = { KAFKA_OPTS: `${OPTION}=${jaas} -Dbobs.password=b` };

  test("has per-listener sections, which override the global section", () => {
    expect(sasl("OUTSIDE", options).users).toEqual({ carol: "c" });
  });

  test("is overridden by the settings, with a warning where Kafka would have used the file", () => {
    const text = `${PLAIN} user_dora="d";`;
    expect(sasl("CLIENTS", { ...options, KAFKA_LISTENER_NAME_CLIENTS_PLAIN_SASL_JAAS_CONFIG: text })).toEqual({
      users: { dora: "d" },
      warnings: [],
    });
    const unprefixed = load("CLIENTS", "SASL_SSL", {
      ...options,
      KAFKA_SASL_ENABLED_MECHANISMS: "PLAIN",
      KAFKA_SASL_JAAS_CONFIG: text,
    });
    expect(unprefixed.warnings).toEqual([expect.stringContaining("takes precedence over the file in KAFKA_OPTS")]);
    expect(unprefixed.warnings.map((warning) => unprefixed.warningCodes?.get(warning))).toEqual([
      "jaas-users-overridden",
    ]);
  });

  test.each([
    [join(folder, "none"), /file .*none does not exist: the users in this file cannot authenticate/],
    [file("cut.conf", `KafkaServer { ${PLAIN} user_a="s3cret"; }`), /a semicolon is missing after KafkaServer/],
    [file("open.conf", `KafkaServer { ${PLAIN} user_a="s3cret"`), /section 1 is not NAME/],
    [file("unfilled.conf", `KafkaServer { ${PLAIN} user_a="\${pw}"; };`), /no -D option defines \$\{pw\}/],
    [file("other.conf", `KafkaClient { ${PLAIN} username="a"; };`), /has no KafkaServer section/],
  ])("that admits no user causes a warning, but does not prevent startup: %s", (path, why) => {
    const { users, warnings } = sasl("CLIENTS", { KAFKA_OPTS: `${OPTION}=${path}` });
    expect([users, warnings]).toEqual([{}, [expect.stringMatching(why)]]);
    expect(warnings.join()).not.toContain("s3cret");
  });

  test("reports missing users and ignored settings by code", () => {
    for (const path of [join(folder, "none"), file("client.conf", `KafkaClient { ${PLAIN} username="a"; };`)]) {
      const { warnings, warningCodes } = load("CLIENTS", "SASL_PLAINTEXT", {
        KAFKA_SASL_ENABLED_MECHANISMS: "PLAIN",
        KAFKA_NUM_IO_THREADS: "4",
        KAFKA_OPTS: `${OPTION}=${path}`,
      });
      expect(warnings.map((warning) => warningCodes?.get(warning))).toEqual(["no-effect", "jaas-users-missing"]);
    }
  });

  test("admits no PLAIN user if it is unreadable, whereas without a file the cluster's users are admitted", () => {
    const usersBy = (more: Texts) => {
      const { settings } = load("CLIENTS", "SASL_SSL", { KAFKA_SASL_ENABLED_MECHANISMS: "PLAIN", ...more });
      return readSaslServing(settings.of("CLIENTS"), "CLIENTS", "SASL_SSL").plainUsers;
    };
    expect([usersBy({ KAFKA_OPTS: `${OPTION}=/none` }), usersBy({})]).toEqual([new Map(), null]);
  });

  test("is ignored if no listener uses SASL", () => {
    expect(load("PLAINTEXT", "PLAINTEXT", { KAFKA_OPTS: `${OPTION}=/none` }).warnings).toEqual([]);
  });
});

describe("keystores in the layout of the Apache and Confluent images", () => {
  file("creds", "secret\n");
  file("kafka.p12", "store");
  const KEYS = {
    KAFKA_SSL_KEYSTORE_FILENAME: "kafka.p12",
    KAFKA_SSL_KEYSTORE_CREDENTIALS: "creds",
    KAFKA_SSL_KEY_CREDENTIALS: "creds",
  };
  const TRUSTED = { KAFKA_SSL_TRUSTSTORE_FILENAME: "kafka.p12", KAFKA_SSL_TRUSTSTORE_CREDENTIALS: "creds" };
  const stores = (protocol: string, environment: Texts, more: Texts = {}) => {
    const { settings } = readSettings(
      new Map(Object.entries({ listeners: "A://:9092", "listener.security.protocol.map": `A:${protocol}`, ...more })),
    );
    const report = withImageStores(settings, environment, folder);
    return {
      found: report.settings.given().filter(([name]) => settings.explicit(name) === null),
      warnings: report.warnings,
    };
  };
  const at = `${folder}/kafka.p12`;

  test("are found in their directory, with their password files next to them", () => {
    expect(stores("SSL", { ...KEYS, ...TRUSTED }, { "ssl.client.auth": "required" })).toEqual({
      found: [
        ["ssl.key.password", "secret"],
        ["ssl.keystore.location", at],
        ["ssl.keystore.password", "secret"],
        ["ssl.truststore.location", at],
        ["ssl.truststore.password", "secret"],
      ],
      warnings: [],
    });
  });

  test("are ignored without TLS, and so are truststores if client certificates are not requested", () => {
    expect(stores("PLAINTEXT", KEYS)).toEqual({ found: [], warnings: [] });
    expect(stores("SSL", { ...KEYS, ...TRUSTED }).found.map(([name]) => name)).not.toContain("ssl.truststore.location");
  });

  test("are overridden by the settings, with a warning", () => {
    expect(stores("SSL", KEYS, { "ssl.keystore.location": "mine.pem" })).toEqual({
      found: [],
      warnings: [
        expect.stringMatching(/KAFKA_SSL_KEYSTORE_FILENAME.* not used, because ssl\.keystore\.location is set/),
      ],
    });
  });

  test("that are missing prevent startup with an error that names the variable", () => {
    expect(() => stores("SSL", { ...KEYS, KAFKA_SSL_KEY_CREDENTIALS: "none" })).toThrow(
      /^KAFKA_SSL_KEY_CREDENTIALS: file .*none does not exist; put the file there, or set ssl\.key\.password/,
    );
  });
});

describe("a variable that matches no setting", () => {
  const keys = { KAFKA_SSL_KEYSTORE_LOCATION: "node.pem", KAFKA_SSL_TRUSTSTORE_LOCATION: "ca.pem" };

  test.each(["KAFKA_SSL_CLIENT_AUTHENTICATION", "KAFKA_TLS_CLIENT_AUTH"])(
    "prevents startup if ignoring it would admit clients that it is meant to block: %s",
    (name) => {
      const asking = { ...keys, [name]: "required" };
      expect(() => load("SSL", "SSL", asking)).toThrow(`${name}=required: unknown setting`);
      for (const safe of [
        () => load("SSL", "SSL", { ...asking, KAFKA_SSL_CLIENT_AUTH: "required" }),
        () => load("SASL_SSL", "SASL_SSL", asking),
        () => load("PLAINTEXT", "PLAINTEXT", asking),
      ])
        expect(safe().warnings).toEqual([`${name}: not a setting, ignored`]);
      expect(load("SSL", "SSL", { ...keys, [name]: "none" }).warnings).toEqual([`${name}: not a setting, ignored`]);
    },
  );

  test("causes only a warning on a node that has already run in a cluster", () => {
    const asking = { ...keys, KAFKA_TLS_CLIENT_AUTH: "required", KAFKA_LOG_DIRS: folder };
    expect(() => load("SSL", "SSL", asking)).toThrow("unknown setting, so clients can connect");
    file("meta.properties", "version=1\nnode.id=1\n"); // The node was started before, but never joined a cluster.
    expect(() => load("SSL", "SSL", asking)).toThrow("unknown setting, so clients can connect");
    file("meta.properties", "version=1\nnode.id=1\ncluster.id=JdmkJhH2Pn0wPZObpa7UcQ\n");
    expect(load("SSL", "SSL", asking).warnings).toEqual([
      expect.stringMatching(
        /^KAFKA_TLS_CLIENT_AUTH=required: .*clients can connect .*use KAFKA_SSL_CLIENT_AUTH=required/,
      ),
    ]);
  });

  test("and concerns authentication is listed in one combined warning, since another program may own it", () => {
    const others = { KAFKA_SASL_USERNAME: "me", KAFKA_SASL_PASSWORD: "s3cret", KAFKA_CLIENT_USERS: "a,b" };
    expect(load("PLAINTEXT", "PLAINTEXT", others).warnings).toEqual([
      "KAFKA_SASL_USERNAME, KAFKA_SASL_PASSWORD, KAFKA_CLIENT_USERS: not a setting, ignored",
    ]);
  });

  test("and concerns anything else is silently ignored", () => {
    const others = [
      "KAFKA_HEAP_OPTS",
      "KAFKA_JMX_OPTS",
      "KAFKA_JMX_PORT",
      "KAFKA_HOME",
      "KAFKA_VERSION",
      "KAFKA_GC_LOG_OPTS",
      "KAFKA_LOG4J_OPTS",
      "KAFKA_JVM_PERFORMANCE_OPTS",
      "KAFKA_SSL_SERVICE_HOST",
      "KAFKA_SSL_PORT_9093_TCP",
      "KAFKA_KRAFT_CLUSTER_ID",
    ];
    const given = Object.fromEntries(others.map((name) => [name, "required -Djavax.net.ssl.keyStore=x"]));
    expect(load("PLAINTEXT", "PLAINTEXT", given).warnings).toEqual([]);
  });

  test("security-related Java options cause a warning that names the Kontiki equivalent", () => {
    const options = "-Djavax.net.ssl.trustStore=/t -Djava.security.krb5.conf=/k -Dcom.example=1";
    expect(load("PLAINTEXT", "PLAINTEXT", { KAFKA_OPTS: options }).warnings).toEqual([
      expect.stringMatching(/-Djavax\.net\.ssl\.trustStore .*set ssl\.truststore\.location/),
      expect.stringMatching(/-Djava\.security\.krb5\.conf .*Kerberos is not supported/),
    ]);
    expect([...javaProperties('-Da -Db= "-Dc=d e" -Xf')]).toEqual([
      ["a", ""],
      ["b", ""],
      ["c", "d e"],
    ]);
  });
});
