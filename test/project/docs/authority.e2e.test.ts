/** The commands of docs/operate/security.md and certificates.md that make certificates, run in a shell as a reader pastes them; `scp` copies to folders that stand for the nodes. */
import { spawnSync } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as tls from "node:tls";
import { afterEach, beforeEach, expect, test } from "vitest";

const PAGE = ["security.md", "certificates.md"]
  .map((name) => readFileSync(join(__dirname, "../../../docs/operate", name), "utf8"))
  .join("\n");
const NODES = [1, 2, 3];

/** Those below a heading that call openssl, in their order. */
function blocksOf(heading: string): readonly string[] {
  const section = PAGE.slice(PAGE.indexOf(`\n## ${heading}\n`) + 1).split(/^## /m)[1] ?? "";
  return [...section.matchAll(/^```sh\n([^]*?)^```$/gm)]
    .map(([, text = ""]) => text)
    .filter((text) => /openssl/.test(text) || /next-ca/.test(text));
}
const [first = ""] = blocksOf("Secure a new cluster");
const replacing = ["Renew a node certificate", "Rotate the CA"].flatMap(blocksOf);

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "kontiki-authority-"));
  for (const name of ["home", "bin", ...NODES.map((n) => `kafka-${n}`)]) mkdirSync(join(folder, name));
  command("scp", 'while [ $# -gt 1 ]; do cp "$1" "../$(for to; do :; done; echo "${to%%.*}")/"; shift; done');
});
afterEach(() => rmSync(folder, { recursive: true }));

function command(name: string, line: string): void {
  writeFileSync(join(folder, "bin", name), `#!/bin/sh\n${line}\n`);
  chmodSync(join(folder, "bin", name), 0o755);
}

/** @returns what the shell says that the block was pasted into */
function paste(block: string): string {
  const env = { ...process.env, PATH: `${join(folder, "bin")}:${process.env["PATH"]}` };
  const input = `${block}\necho "status $?, and the shell is there"\n`;
  return spawnSync("bash", ["--norc"], { cwd: join(folder, "home"), env, input, encoding: "utf8" }).stdout.trim();
}

const nodeFile = (n: number, name: string) => readFileSync(join(folder, `kafka-${n}`, name), "utf8");

/** What each node has: its key and certificate belong together, and the others trust it. */
function checkNodes(): void {
  for (const n of NODES) {
    const pem = nodeFile(n, "node.pem");
    expect(() => tls.createSecureContext({ key: pem, cert: pem })).not.toThrow();
    const shown = new X509Certificate(pem);
    const trusted = nodeFile(n, "ca.pem").match(/-----BEGIN[^]*?-----END CERTIFICATE-----/g) ?? [];
    expect(trusted.some((one) => shown.verify(new X509Certificate(one).publicKey))).toBe(true);
  }
}

test("an authority is replaced again and again, with renewals between, and no node is left with what the others do not trust", () => {
  expect(replacing).toHaveLength(4);
  expect(paste(first)).toBe("status 0, and the shell is there");
  checkNodes();
  for (const time of [1, 2])
    for (const block of replacing) {
      expect([time, paste(block)]).toEqual([time, "status 0, and the shell is there"]);
      checkNodes();
    }
  expect(nodeFile(1, "ca.pem").match(/BEGIN/g)).toHaveLength(1);
});

test("where a command fails, those behind it are not run, and the reader's shell goes on", () => {
  paste(first);
  const before = NODES.map((n) => nodeFile(n, "node.pem") + nodeFile(n, "ca.pem"));
  command("openssl", "echo 'no entropy' >&2; exit 1");
  for (const block of [first, ...replacing.slice(0, 3)]) {
    expect(paste(block)).toBe("status 1, and the shell is there");
    expect(NODES.map((n) => nodeFile(n, "node.pem") + nodeFile(n, "ca.pem"))).toEqual(before);
  }
});
