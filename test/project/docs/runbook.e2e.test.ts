/** The run of docs/operate/security.md ends where a step of it fails, whoever still writes then. */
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

test("a step that fails while a client writes is told, and the run ends", () => {
  const folder = mkdtempSync(join(tmpdir(), "kontiki-runbook-test-"));
  const program = join(folder, "kontiki.mjs");
  writeFileSync(program, "process.stdin.resume();"); // as `kontiki produce`, which reads until its input ends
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
