/** `docker run -p 9092:9092 kontiki`, and what clients in three places are told. */
import "../../../no-profile.mjs";
import assert from "node:assert/strict";
import { appendFileSync, readFileSync } from "node:fs";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { BESIDE, finished, HOST_ADDRESS, launch } from "./engine.mjs";

const STARTED = "Kafka Server started";
const KONTIKI = [process.execPath, join(import.meta.dirname, "../../../../dist/main.js")];
const PUBLISHED = { ports: [[9092, 9092]], env: { KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: "0" } };
const run = (...words) => finished(launch(words.flat()));

export async function checkDefaultCommand(engine, check) {
  await check("without a setting the host and another container reach it, and it keeps its records", async () => {
    const options = { ports: [[9092, 9092]], names: ["kafka"], volumes: [["kept", "/data"]] };
    const first = await engine.run(options);
    await first.logged(STARTED);
    assert.match((await finished(first.exec(["kontiki", "topics", "create", "kept"]))).output, /created kept/);
    assert.equal(
      (await finished(launch([...KONTIKI, "produce", "kept", "--bootstrap", "localhost:9092"]), "a\n")).code,
      0,
    );
    const [host, other, beside] = await Promise.all([
      run(KONTIKI, "check", "--bootstrap", "localhost:9092"),
      engine.run({ command: ["check", "--bootstrap", "kafka:9092"] }).then((one) => finished(one.process)),
      run(BESIDE, KONTIKI, "check", "--bootstrap", `${HOST_ADDRESS}:9092`),
    ]);
    assert.match(host.output, /localhost:9092 +reached[^]*depends on how the client connects/);
    assert.match(other.output, new RegExp(`${first.address}:9092 +reached`));
    assert.match(beside.output, new RegExp(`KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://${HOST_ADDRESS}:9092`));
    assert.deepEqual([host.code, other.code, beside.code], [0, 0, 2]);
    assert.equal(await first.stop(), 0);
    await first.remove();

    const second = await engine.run({
      ...options,
      env: { KAFKA_ADVERTISED_LISTENERS: `PLAINTEXT://${HOST_ADDRESS}:9092` },
    });
    await second.logged(STARTED);
    const read = await run(BESIDE, KONTIKI, "consume", "kept", "--max", "1", "--bootstrap", `${HOST_ADDRESS}:9092`);
    assert.deepEqual(read, { code: 0, output: "a\n" });
  });
}

export async function checkClients(engine, check) {
  const { JARS, PYTHON, KONTIKI_FOREIGN_CACHE } = process.env;
  const python = `import sys, confluent_kafka as k
p = k.Producer({"bootstrap.servers": sys.argv[1]}); p.produce("first", "librdkafka", on_delivery=lambda e, m: e and sys.exit(1)); sys.exit(p.flush(8))`;
  const java = ["java", "-Xmx128m", "-XX:TieredStopAtLevel=1", "-cp", JARS, "org.apache.kafka.tools.ConsoleProducer"];
  const clients = {
    KafkaJS: [process.execPath, join(import.meta.dirname, "client.mjs")],
    librdkafka: [PYTHON, "-c", python],
    Java: [...java, "--topic", "first", "--sync", "--max-block-ms", "8000", "--bootstrap-server"],
    "franz-go": [join(KONTIKI_FOREIGN_CACHE, "go/first"), "franz-go"],
    sarama: [join(KONTIKI_FOREIGN_CACHE, "go/first"), "sarama"],
  };
  // The other machine knows the host by a name.
  const hosts = join(engine.work, "hosts");
  appendFileSync(hosts, `${readFileSync("/etc/hosts", "utf8")}\n${HOST_ADDRESS} the-host\n`);
  execFileSync("mount", ["--bind", hosts, "/etc/hosts"]);

  for (const [name, words] of Object.entries(clients))
    await check(`${name} writes from the host, another container, and with --hostname another machine`, async () => {
      const kafka = await engine.run({
        ...PUBLISHED,
        hostname: "the-host",
        env: { ...PUBLISHED.env, KAFKA_CREATE_TOPICS: "first" },
      });
      await kafka.logged(STARTED);
      const places = [
        [[], "localhost"],
        [engine.create().network, kafka.address],
        [BESIDE, HOST_ADDRESS],
      ];
      for (const [place, host] of places) {
        const { code, output } = await finished(
          launch([...place, "timeout", "40", ...words, `${host}:9092`]),
          "Java\n",
        );
        assert.equal(code, 0, `by ${host}: ${output.slice(-400)}`);
      }
    });
}
