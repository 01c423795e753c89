/** The runbook test for docs/operate/security.md stops at a failed step, even if a producer is still running. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";

const step = (command: string) => `\`\`\`sh\n# on your machine\n${command}\n\`\`\`\n`;
const PAGE = `## Secure a new cluster\n${step("true")}## Rotate the CA\n${step("exit 3")}`;
const RUN = `
import { followSecurity } from ${JSON.stringify(join(__dirname, "runbook.mjs"))};
const [page, program] = process.argv.slice(1);
await followSecurity(page, program, (what, body) => body().then(() => true, (error) => console.log(what, error.message)));
`;

test("a step that fails while a client is producing is reported and ends the run", () => {
  const folder = mkdtempSync(join(tmpdir(), "kontiki-runbook-test-"));
  const program = join(folder, "kontiki.mjs");
  writeFileSync(program, "process.stdin.resume();"); // like `kontiki produce`, which reads until its input ends
  try {
    const said = execFileSync(process.execPath, ["--input-type=module", "-e", RUN, PAGE, program], {
      encoding: "utf8",
      timeout: 20_000,
    });
    expect(said).toContain("Rotate certificates <exit 3> ended with 3");
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}, 30_000);
