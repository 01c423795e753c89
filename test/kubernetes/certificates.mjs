/** Secrets as a user makes them: certificates in cert-manager's files, and an administrator. openssl signs, so that nothing of ours judges itself. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

const openssl = (folder, ...words) =>
  execFileSync("openssl", words, { cwd: folder, stdio: ["ignore", "ignore", "pipe"], timeout: 30_000 });
const KEY = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"];

/** One that signs certificates. `remove` when nothing more is to be signed. */
export function authority(name = "ca") {
  const folder = mkdtempSync(join(tmpdir(), "kontiki-ca-"));
  openssl(folder, "req", "-x509", ...KEY, "-keyout", "ca.key", "-out", "ca.crt", "-subj", `/CN=${name}`, "-days", "30");
  return {
    certificate: readFileSync(join(folder, "ca.crt"), "utf8"),
    /** @param names DNS names and addresses. @returns a Secret's data, by cert-manager's keys */
    sign(subject, names, extensions = []) {
      const alternatives = names.map((one) => `${/^[\d.]+$|:/.test(one) ? "IP" : "DNS"}:${one}`).join(",");
      openssl(
        folder,
        ...[
          "req",
          "-x509",
          ...KEY,
          "-keyout",
          "tls.key",
          "-out",
          "tls.crt",
          "-subj",
          subject === "" ? "/" : `/CN=${subject}`,
          "-days",
          "30",
        ],
        ...["-CA", "ca.crt", "-CAkey", "ca.key", "-addext", `subjectAltName=${alternatives}`],
        ...["-addext", "basicConstraints=critical,CA:FALSE"],
        ...extensions.flatMap((one) => ["-addext", one]),
      );
      return Object.fromEntries(
        ["tls.crt", "tls.key", "ca.crt"].map((file) => [file, readFileSync(join(folder, file), "utf8")]),
      );
    },
    remove: () => rmSync(folder, { recursive: true, force: true }),
  };
}

export const ADMINISTRATOR = { username: "admin", password: 'p"ss wörd\\1' };

/** As they are mounted in a pod: a folder each, below /etc/kontiki-. */
export function saveSecrets(folder, secrets) {
  for (const [name, data] of Object.entries(secrets)) {
    mkdirSync(join(folder, name), { recursive: true });
    for (const [file, text] of Object.entries(data)) writeFileSync(join(folder, name, file), text);
  }
}
