import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { openQueue } from "kontiki/queue";
import { startTestCluster } from "kontiki/testing";
import { runWorker } from "./worker.js";

setTimeout(() => assert.fail("the jobs were not finished within 60 s"), 60_000).unref();

const kafka = await startTestCluster({ from: `${import.meta.dirname}/cluster.yaml` });
const brokers = kafka.bootstrap;

const recipients = [1, 2, 3, 4, 5, 6].map((n) => `user${n}@example.org`);
const queue = openQueue({ brokers });
for (const to of recipients) await queue.send("mails", { to, subject: "Welcome" });
const last = await queue.send("mails", { subject: "To nobody" });
await queue.close();
console.log(`queued ${recipients.length} valid jobs and one without a recipient`);

// This fake mail server fails once for the third recipient.
const sent = [];
const failOnce = new Set([recipients[2]]);
async function sendMail(worker, { to }) {
  await sleep(200);
  if (failOnce.delete(to)) throw new Error(`the mailbox of ${to} is busy`);
  console.log(`worker ${worker} sent the mail to ${to}`);
  sent.push(to);
}

const stop = new AbortController();
const workers = ["A", "B"].map((name) =>
  runWorker({ brokers, sendMail: (mail) => sendMail(name, mail), signal: stop.signal }),
);

// A share group's start offset passes a job once it is acknowledged or in the dead-letter topic.
const isDrained = ({ offsets }) => offsets.some(({ offset }) => offset > last.offset);
while (!(await kafka.groups()).some(isDrained)) await sleep(100);
stop.abort();
await Promise.all(workers);

const deadLetters = (await kafka.records("dlq.mails")).map(({ value }) => JSON.parse(value));
console.log("dead letters:", deadLetters);
await kafka.close();

assert.deepEqual(sent.toSorted(), recipients.toSorted());
assert.deepEqual(deadLetters, [{ subject: "To nobody" }]);
console.log("verified: every valid mail was sent, and the invalid job is a dead letter");
