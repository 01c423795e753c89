/**
 * Three nodes that let nobody in who does not belong, and what clients need to be let in or turned away: certificates, a token, a password. They run until they are
 * stopped, and tell the shell where everything is.
 *
 *   node nodes.mjs FOLDER
 */
import { generateKeyPairSync, pbkdf2Sync, randomBytes } from "node:crypto";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { alterUserScramCredentialsV0, Connection } from "@platformatic/kafka";
import kafkajs from "kafkajs";
import typescript from "typescript";
import { Nodes } from "../nodes.mjs";

const KAFKA = process.env.KONTIKI_FOREIGN_NODES === "kafka";
const ROOT = resolve(import.meta.dirname, "../../../..");
const PASSWORD = 'open=sesame, "please"';
/** A node does not start with a certificate that has expired, so this one does so soon afterwards. */
const SHORT_S = 30;
const folder = resolve(process.argv[2]);
const file = (name) => join(folder, name);

const { Authority } = await typed("test/protocol/security/certificates.ts");
const { publicJwk, signedToken } = await typed("test/protocol/security/sasl/tokens.ts");

mkdirSync(folder, { recursive: true });
const authority = Authority.create("Ours");
const stranger = Authority.create("Somebody else's");
writeFileSync(file("ca.pem"), authority.certificate);
writeFileSync(file("stranger-ca.pem"), stranger.certificate);
keep("node", authority.issue({ subject: "CN=node,O=Kontiki" }));
keep("admin", authority.issue({ subject: "CN=admin" }));
keep("alice", authority.issue({ subject: "CN=alice,OU=Orders,O=Example" }));
keep("stranger", stranger.issue({ subject: "CN=alice,OU=Orders,O=Example" }));
keep("late", authority.issue({ subject: "CN=alice", fromHours: -2, untilHours: -1 }));
const expires = Math.ceil(Date.now() / 1000) + SHORT_S;
keep("short", authority.issue({ subject: "CN=node,O=Kontiki", untilHours: SHORT_S / 3600 }));

const signer = { algorithm: "RS256", id: "k1", ...generateKeyPairSync("rsa", { modulusLength: 2048 }) };
const now = Math.floor(Date.now() / 1000);
const claims = { sub: "alice", scope: "all", iss: "https://login.example", aud: "kafka", iat: now, exp: now + 3600 };
writeFileSync(file("jwks.json"), JSON.stringify({ keys: [{ ...publicJwk(signer), alg: "RS256" }] }));
writeFileSync(file("token"), signedToken(signer, claims));
const forger = { ...signer, ...generateKeyPairSync("rsa", { modulusLength: 2048 }) };
writeFileSync(file("forged-token"), signedToken(forger, claims));

const jaas = (module, options = "") => `org.apache.kafka.common.security.${module} required${options};`;
const oauth = "org.apache.kafka.common.security.oauthbearer";
const settings = {
  "listener.security.protocol.map": "SSL:SSL,SASL_SSL:SASL_SSL,SHORT:SSL,CONTROLLER:SSL",
  "inter.broker.listener.name": "SSL",
  "ssl.keystore.type": "PEM",
  "ssl.keystore.location": file("node.pem"),
  "ssl.truststore.type": "PEM",
  "ssl.truststore.location": file("ca.pem"),
  "ssl.client.auth": "required",
  "ssl.principal.mapping.rules": "RULE:^CN=([^,]+).*$/$1/",
  "listener.name.short.ssl.keystore.type": "PEM",
  "listener.name.short.ssl.keystore.location": file("short.pem"),
  "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
  "listener.name.sasl_ssl.oauthbearer.sasl.jaas.config": jaas("oauthbearer.OAuthBearerLoginModule"),
  "listener.name.sasl_ssl.oauthbearer.sasl.server.callback.handler.class": `${oauth}.OAuthBearerValidatorCallbackHandler`,
  "sasl.oauthbearer.jwks.endpoint.url": `file://${file("jwks.json")}`,
  "sasl.oauthbearer.expected.audience": "kafka",
  "sasl.oauthbearer.expected.issuer": "https://login.example",
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "super.users": "User:node;User:admin",
};
if (KAFKA) {
  // Its users of PLAIN stand in its settings alone, ours are those of the cluster.
  const user = ` user_alice="${PASSWORD.replaceAll('"', '\\\\"')}"`;
  settings["listener.name.sasl_ssl.plain.sasl.jaas.config"] = jaas("plain.PlainLoginModule", user);
  for (const mechanism of ["scram-sha-256", "scram-sha-512"])
    settings[`listener.name.sasl_ssl.${mechanism}.sasl.jaas.config`] = jaas("scram.ScramLoginModule");
  process.env.JDK_JAVA_OPTIONS = `-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=file://${file("jwks.json")}`;
}

const read = (name) => readFileSync(file(name), "utf8");
const tls = { ca: read("ca.pem"), cert: read("admin.crt"), key: read("admin.key") };
const starting = Nodes.start(join(folder, "nodes"), KAFKA ? 1 : 3, settings, {
  listeners: ["SSL", "SASL_SSL", "SHORT"],
  clients: { ssl: tls },
});
const stop = () => starting.then((nodes) => nodes.close({ keep: true, signal: "SIGTERM" }));
process.on("SIGTERM", () => void stop());
const nodes = await starting;
try {
  await nodes.ask(prepare);
  await addUser("alice");
} catch (error) {
  await stop();
  throw error;
}

const told = {
  SECURE_FOLDER: folder,
  SECURE_PASSWORD: PASSWORD,
  SECURE_SSL: nodes.at("SSL"),
  SECURE_SASL: nodes.at("SASL_SSL"),
  SECURE_SHORT: nodes.at("SHORT"),
  SECURE_SHORT_UNTIL: expires,
};
for (const [name, value] of Object.entries(told)) console.log(`export ${name}='${value}'`);

function keep(name, { key, chain }) {
  writeFileSync(file(`${name}.key`), key);
  writeFileSync(file(`${name}.crt`), chain);
  writeFileSync(file(`${name}.pem`), key + chain); // as Kafka has them in one file
}

/** Two topics, and what alice may do with one of them. */
async function prepare(admin) {
  const topics = ["open", "closed"].map((topic) => ({ topic, numPartitions: 1 }));
  await admin.createTopics({ topics });
  const { AclResourceTypes, AclOperationTypes, AclPermissionTypes, ResourcePatternTypes } = kafkajs;
  const allow = (resourceType, resourceName, operation) => ({
    ...{ resourceType, resourceName, operation, principal: "User:alice", host: "*" },
    permissionType: AclPermissionTypes.ALLOW,
    resourcePatternType: ResourcePatternTypes.LITERAL,
  });
  const { READ, WRITE } = AclOperationTypes;
  const acl = [READ, WRITE].map((operation) => allow(AclResourceTypes.TOPIC, "open", operation));
  await admin.createAcls({ acl: [...acl, allow(AclResourceTypes.GROUP, "*", READ)] });
}

/** kafkajs has no word for it. */
async function addUser(name) {
  const [host, port] = nodes.brokers[0].split(":");
  const connection = new Connection("secure", { tls });
  await connection.connect(host, Number(port));
  const credential = (mechanism, hash, bytes) => {
    const salt = randomBytes(16);
    return { name, mechanism, iterations: 4096, salt, saltedPassword: pbkdf2Sync(PASSWORD, salt, 4096, bytes, hash) };
  };
  // One a request: Apache Kafka takes no user twice.
  for (const one of [credential(1, "sha256", 32), credential(2, "sha512", 64)])
    await alterUserScramCredentialsV0.api.async(connection, [], [one]);
  await connection.close();
}

/** What the tests in TypeScript have; Node runs such files by itself from 22 on. */
async function typed(path) {
  const compilerOptions = { module: typescript.ModuleKind.ESNext, target: typescript.ScriptTarget.ES2022 };
  const { outputText } = typescript.transpileModule(readFileSync(join(ROOT, path), "utf8"), { compilerOptions });
  const cache = join(ROOT, "node_modules/.cache/foreign"); // from there its imports are found
  mkdirSync(cache, { recursive: true });
  const made = join(cache, `${basename(path, ".ts")}.mjs`);
  writeFileSync(made, outputText);
  return import(made);
}
