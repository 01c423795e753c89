/**
 * Runs the certificate commands of docs/operate/security.md and certificates.md in a shell, as a reader would paste
 * them. `scp` copies to directories that represent the nodes.
 */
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

/** Returns the shell blocks under a heading that handle certificates, in page order. */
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

/** @returns the output of a shell into which the block was pasted */
function paste(block: string): string {
  const env = { ...process.env, PATH: `${join(folder, "bin")}:${process.env["PATH"]}` };
  const input = `${block}\necho "status $?, and the shell is there"\n`;
  return spawnSync("bash", ["--norc"], { cwd: join(folder, "home"), env, input, encoding: "utf8" }).stdout.trim();
}

const nodeFile = (n: number, name: string) => readFileSync(join(folder, `kafka-${n}`, name), "utf8");

/** Checks that each node's key matches its certificate, and that the other nodes trust the certificate. */
function checkNodes(): void {
  for (const n of NODES) {
    const pem = nodeFile(n, "node.pem");
    expect(() => tls.createSecureContext({ key: pem, cert: pem })).not.toThrow();
    const shown = new X509Certificate(pem);
    const trusted = nodeFile(n, "ca.pem").match(/-----BEGIN[^]*?-----END CERTIFICATE-----/g) ?? [];
    expect(trusted.some((one) => shown.verify(new X509Certificate(one).publicKey))).toBe(true);
  }
}

test("nodes trust each other at every step of repeated CA rotations and certificate renewals", () => {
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

test("a failed command skips the rest of its block without exiting the reader's shell", () => {
  paste(first);
  const before = NODES.map((n) => nodeFile(n, "node.pem") + nodeFile(n, "ca.pem"));
  command("openssl", "echo 'no entropy' >&2; exit 1");
  for (const block of [first, ...replacing.slice(0, 3)]) {
    expect(paste(block)).toBe("status 1, and the shell is there");
    expect(NODES.map((n) => nodeFile(n, "node.pem") + nodeFile(n, "ca.pem"))).toEqual(before);
  }
});
