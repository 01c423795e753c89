import { openQueue } from "kontiki/queue";

/** Calls `sendMail` for each job. When `signal` aborts, it finishes the jobs in progress and resolves. */
export async function runWorker({ brokers, sendMail, signal }) {
  const queue = openQueue({ brokers, group: "mailers", onWarning: ({ message }) => console.warn(message) });

  // A job is acknowledged when this function returns, and is retried with a backoff when it throws.
  async function handle(job) {
    const mail = job.json();
    // No retry can fix a missing recipient, so such a job goes directly to the dead-letter topic.
    if (typeof mail.to !== "string") await job.reject("no recipient");
    else await sendMail(mail, { signal: job.signal });
  }

  try {
    await queue.work("mails", handle, { concurrency: 2, jobTimeoutMs: 30_000, signal });
  } finally {
    await queue.close();
  }
}
