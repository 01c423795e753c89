/** The real Kafka modules of Testcontainers, against docker-api.mjs. */
import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { join } from "node:path";
import { until } from "../../../wait.mjs";
import { makeCertificates, PASSWORD } from "./certificates.mjs";
import { roundTrip } from "./client.mjs";
import { SERVER_VERSION, serveApi } from "./docker-api.mjs";
import { finished, launch } from "./engine.mjs";

export async function checkModules(engine, check, { all }) {
  const socket = join(engine.work, "engine.sock");
  await serveApi(engine, socket);
  // Nothing of this machine's own setup may lead to a real engine.
  for (const name of Object.keys(process.env)) if (/^(DOCKER|TESTCONTAINERS)_/.test(name)) delete process.env[name];
  Object.assign(process.env, {
    HOME: engine.work,
    DOCKER_HOST: `unix://${socket}`,
    TESTCONTAINERS_RYUK_DISABLED: "true",
    TESTCONTAINERS_CHECKS_DISABLE: "true",
    TESTCONTAINERS_HOST_OVERRIDE: "localhost",
  });
  const load = createRequire(join(process.env.NODE_MODULE, "package.json"));
  const { info } = await load("testcontainers").getContainerRuntimeClient();
  assert.equal(info.containerRuntime.serverVersion, SERVER_VERSION);
  const { KafkaContainer } = load("@testcontainers/kafka");

  // The module takes the tag for a version of Confluent's.
  const tags = [
    ["0.2.0", "with ZooKeeper"],
    ["8.0.0", "without ZooKeeper"],
  ];
  for (const [tag, mode] of all ? tags : tags.slice(0, 1))
    await check(`Testcontainers for Node, ${mode}`, async () => {
      const kafka = await new KafkaContainer(`kontiki:${tag}`).start();
      await roundTrip(`localhost:${kafka.getMappedPort(9093)}`);
      await kafka.stop();
    });
  if (!all) return;

  const { ca, store } = makeCertificates(join(engine.work, "secrets"));
  for (const [tag, mode] of tags)
    await check(`Testcontainers for Node, ${mode}, with SASL and TLS`, async () => {
      const user = { name: "shop", password: "secret" };
      const listener = {
        port: 9096,
        sasl: { mechanism: "SCRAM-SHA-512", user },
        keystore: { content: store, passphrase: PASSWORD },
      };
      const kafka = await new KafkaContainer(`kontiki:${tag}`).withSaslSslListener(listener).start();
      const login = (password) => ({ ssl: { ca }, sasl: { mechanism: "scram-sha-512", username: "shop", password } });
      await roundTrip(`localhost:${kafka.getMappedPort(9096)}`, login("secret"));
      await assert.rejects(
        roundTrip(`localhost:${kafka.getMappedPort(9096)}`, login("wrong")),
        /authentication failed/i,
      );
      await kafka.stop();
    });

  const cache = process.env.KONTIKI_FOREIGN_CACHE;
  const java = ["java", "-Xmx256m", `-Duser.home=${engine.work}`, "-cp", `${cache}/testcontainers-java/*`];
  for (const [what, words, count] of [
    ["Go", [join(cache, "go/testcontainers")], 1],
    ["Java: its three Kafka containers", [...java, join(import.meta.dirname, "java/Start.java")], 3],
  ])
    await check(`Testcontainers for ${what}`, async () => {
      const child = launch(words);
      const addresses = () => [...child.output.matchAll(/^bootstrap (\S+)\n/gm)].map(([, address]) => address);
      for (let i = 0; i < count; i++) {
        await until(90_000, "a container", () => addresses().length > i || child.exitCode !== null).catch(() =>
          child.kill(),
        );
        assert.ok(addresses().length > i, child.output.slice(-850));
        await roundTrip(addresses()[i]);
        child.stdin.write("\n");
      }
      assert.equal((await finished(child)).code, 0, child.output.slice(-850));
    });
}
