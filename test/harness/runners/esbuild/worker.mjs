import { openQueue } from "kontiki/queue";
import { startTestCluster } from "kontiki/testing";

const CODECS = ["gzip", "snappy", "lz4", "zstd"];

async function main() {
  const topics = Object.fromEntries(CODECS.map((codec) => [codec, { config: { "compression.type": codec } }]));
  const kafka = await startTestCluster({ topics });
  for (const codec of CODECS) {
    const queue = openQueue({ brokers: kafka.bootstrap, group: codec, from: "earliest" });
    await queue.send(codec, codec);
    const { value: job } = await queue.take(codec).next();
    console.log(job.text());
    await job.done();
    await queue.close();
  }
  await kafka.close();
}

main();
