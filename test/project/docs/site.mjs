// Types operators' questions into the search box of the built site, and expects the right page in the first three results.
// Requires Chromium and the output of `npm run site`.
//
//   node test/project/docs/site.mjs [QUESTION...]     with questions, only prints their results
import { appendFileSync } from "node:fs";
import { resolve } from "node:path";
import { runnerImport } from "vite";
import { serve } from "../../../.ci/site/generator.mjs";

const { launchBrowser } = (await runnerImport(resolve(import.meta.dirname, "../../e2e/console/browser.ts"))).module;

const EXPECTED = {
  "disk full": "operate/disks",
  "rotate certificates": "operate/certificates",
  "under-replicated partitions": "operate/troubleshooting-brokers",
  "consumer lag keeps growing": "operate/troubleshooting",
  "reset consumer offsets": "operate/consumer-groups",
  "enable mTLS": "operate/security",
  JBOD: "operate/jbod",
  "disaster recovery": "operate/disaster-recovery",
  "network partition": "concepts/guarantees",
  "rack awareness": "operate/zones",
  "write-ahead log": "internals/journal",
  "zero-copy": "concepts/performance",
  "rolling upgrade": "operate/upgrading",
  "decommission a broker": "operate/lifecycle",
  "lost controller quorum": "operate/recovery",
  "back up to S3": "operate/backup",
  "create a SCRAM user": "operate/security",
  "prometheus alerts": "operate/monitoring",
  "how much memory does a broker need": "operate/sizing",
  "migrate from kafka without downtime": "start/migrating",
};

async function firstResults(page, question) {
  const results = page.locator("a.result");
  await page.fill("#localsearch-input", "");
  await results.first().waitFor({ state: "detached" });
  await page.fill("#localsearch-input", question);
  await results.or(page.locator(".no-results")).first().waitFor();
  return results.evaluateAll((links) => links.slice(0, 3).map((link) => link.getAttribute("href")));
}

const counts = { passed: 0, failed: 0 };
function report(isOk, text) {
  counts[isOk ? "passed" : "failed"] += 1;
  console.log(`${isOk ? "ok" : "FAILED"}: site: ${text}`);
}

const server = await serve(resolve(import.meta.dirname, "../../../site"), 4173);
const browser = await launchBrowser();
try {
  const page = await browser.newPage();
  page.on("pageerror", (error) => report(false, `script error: ${error.message}`));
  page.on("response", (response) => response.status() >= 400 && report(false, `missing: ${response.url()}`));
  await page.goto(server.url, { waitUntil: "networkidle" });
  await page.getByRole("button", { name: "Search" }).click();
  const questions = process.argv.slice(2);
  for (const question of questions) console.log(`${question}: ${(await firstResults(page, question)).join(" ")}`);
  for (const [question, expected] of questions.length > 0 ? [] : Object.entries(EXPECTED)) {
    const links = await firstResults(page, question);
    const isFound = links.some((link) => link.startsWith(`/docs/${expected}.html`));
    report(isFound, `"${question}" finds ${expected}${isFound ? "" : `; the results are ${links.join(" ")}`}`);
  }
} finally {
  await browser.close();
  await server.close();
}
if (process.env.KONTIKI_CI_COUNTS !== undefined)
  appendFileSync(process.env.KONTIKI_CI_COUNTS, `${counts.passed} ${counts.failed} 0\n`);
process.exitCode = counts.failed === 0 ? 0 : 1;
