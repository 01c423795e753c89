/** A worker for queue.e2e.test.ts: `BROKERS TOPIC GROUP`. It retries jobs named `bad…`, and prints each delivery and each confirmed answer as it happens. */
import { writeSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { openQueue } from "kontiki/queue";

const [brokers, topic, group] = process.argv.slice(2);
const say = (event, job) => writeSync(1, `${event} ${job.text()} ${job.deliveryCount}\n`);

async function handle(job) {
  say("delivered", job);
  await sleep(5);
  if (job.text().startsWith("bad")) await job.retry();
  else if (await job.done()) say("done", job);
}

await openQueue({ brokers, group, from: "earliest" }).work(topic, handle, { concurrency: 4 });
