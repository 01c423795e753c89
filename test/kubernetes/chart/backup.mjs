/** The CronJob for backups: its command runs against a node with the chart's settings, with the variables and files that its pod would have. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { authority } from "../certificates.mjs";
import { podOf, templateOf } from "./restricted.mjs";
import { startNode } from "./settings.mjs";

export const jobOf = (objects) => objects.find((one) => one.kind === "CronJob");
const untrue = (facts) => Object.keys(facts).filter((what) => !facts[what]);

/**
 * Lays the pod's volumes out below `root`; a variable that names a file of no volume finds none.
 * @param secrets files by the name of their Secret; "token" is the service account's
 * @returns a function that runs the pod's command, or another, with nothing but the pod's variables
 */
export function podAt(root, folder, job, secrets, addresses) {
  const { volumes, containers } = podOf(job);
  const placed = (text) =>
    Object.entries(addresses).reduce(
      (left, [written, here]) => left.replaceAll(written, here),
      text.replace(/(^|[=:])(?=\/etc\/kontiki|\/backup\/)/gm, `$1${root}`),
    );
  const save = (path, text) => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  };
  for (const { name, mountPath } of containers[0].volumeMounts) {
    const { downwardAPI, secret, projected } = volumes.find((one) => one.name === name);
    mkdirSync(join(root, mountPath), { recursive: true });
    for (const { path, fieldRef } of downwardAPI?.items ?? [])
      save(`${mountPath}/${path}`, placed(templateOf(job).metadata.annotations[/'(.*)'/.exec(fieldRef.fieldPath)[1]]));
    for (const [key, text] of Object.entries(secrets[secret?.secretName] ?? {})) save(`${mountPath}/${key}`, text);
    for (const { serviceAccountToken } of projected?.sources ?? [])
      save(`${mountPath}/${serviceAccountToken.path}`, secrets.token);
  }
  const env = Object.fromEntries(containers[0].env.map(({ name, value }) => [name, placed(value)]));
  return (words = containers[0].command.slice(1)) =>
    promisify(execFile)(process.execPath, [join(folder, "kontiki"), ...words.map(placed)], { env, timeout: 60_000 });
}

export const filesIn = (folder) =>
  Object.fromEntries(readdirSync(folder).map((key) => [key, readFileSync(join(folder, key))]));
export const BOOTSTRAP = "r-kontiki.shop.svc.cluster.local:9092";

/** Refuses everything but a token, over TLS, and remembers who asked for what. test/harness/foreign/s3 has real servers. */
export async function refusingS3() {
  const signer = authority();
  const certificate = signer.sign("s3", ["127.0.0.1"]);
  signer.remove();
  const asked = [];
  const server = createServer(
    { key: certificate["tls.key"], cert: certificate["tls.crt"] },
    async (request, response) => {
      const body = Buffer.concat(await request.toArray()).toString();
      asked.push(`${request.url} ${request.headers.authorization}`);
      const keys =
        "<AccessKeyId>of-role</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken>";
      if (body.includes("WebIdentityToken=the-token"))
        response.end(`${keys}<Expiration>2099-01-01T00:00:00Z</Expiration>`);
      else response.writeHead(403).end("<Error><Code>AccessDenied</Code></Error>");
    },
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  return { server, asked, address: `127.0.0.1:${server.address().port}`, ca: certificate["ca.crt"] };
}

/** @param rendered objects by the name of their values file. @param objectsWith renders ci/single.yaml with `name=value` pairs */
export async function checkBackup({ check, folder, rendered, objectsWith }) {
  const secured = rendered.get("ci/backup-volume.yaml");
  await check("backups are off by default, never overlap, and restart no node", () => {
    const others = (objects) => JSON.stringify(objects.filter(({ metadata }) => metadata.name !== "r-kontiki-backup"));
    return untrue({
      "off by default": jobOf(rendered.get("default values")) === undefined,
      "one at a time": jobOf(secured).spec.concurrencyPolicy === "Forbid",
      "the volume is writable": podOf(jobOf(secured)).securityContext.fsGroup === 10001,
      "nothing else differs": others(secured) === others(rendered.get("ci/closed.yaml")),
    });
  });

  await check("the CronJob logs in over TLS, backs up to its volume and keeps two; a copy of its pod restores", () =>
    startNode(folder, secured, [], async (kontiki, work, bootstrap) => {
      const secrets = {
        "kontiki-tls": filesIn(join(work, "secrets-tls")),
        "kontiki-admin": filesIn(join(work, "secrets-admin")),
      };
      const pod = podAt(join(work, "pod"), folder, jobOf(secured), secrets, { [BOOTSTRAP]: bootstrap });
      for (let i = 0; i < 3; i++) await pod();
      await pod(["restore", "--from", "/backup/r-kontiki", "--topic", "chart", "--as", "restored"]);
      const { stdout } = await kontiki(["consume", "restored", "--no-follow"], []);
      return untrue({
        "two are kept": readdirSync(join(work, "pod/backup/r-kontiki/backups")).length === 2,
        "the record is restored": stdout === "a record\n",
      });
    }),
  );

  await check(
    "with users and no login it backs up and prunes, also in the folder of a cluster that is lost",
    async () => {
      const values = ["backup.enabled=true", "backup.existingClaim=backups", "backup.keep=1", "backup.folder=of/shop"];
      const objects = await objectsWith(...values);
      const advised = await objectsWith(...values, "backup.without={users,acls}", "backup.extraArgs={--full}");
      const root = mkdtempSync(join(tmpdir(), "kontiki-backups-"));
      const stored = () => readdirSync(join(root, "backup/of/shop/backups"));
      const nights = (more) =>
        startNode(folder, objects, [], async (kontiki, work, bootstrap) => {
          writeFileSync(join(work, "password"), "of the shop");
          writeFileSync(join(work, "users.yaml"), "users: {shop: {passwordFrom: {file: password}}}");
          await kontiki(["apply", "--file", join(work, "users.yaml")], []);
          const pod = (some) => podAt(root, folder, jobOf(some), {}, { [BOOTSTRAP]: bootstrap })();
          await pod(objects);
          const { stdout, stderr } = await pod(objects);
          return [...untrue({ "it says that users are missing": /users/.test(stdout + stderr) }), ...(await more(pod))];
        });
      try {
        const first = await nights(() => []);
        const [lost] = stored();
        const second = await nights(async (pod) => {
          const kept = stored();
          const { stdout } = await pod(advised);
          return untrue({
            "one of each cluster is kept": kept.length === 2 && kept.includes(lost),
            "values follow advice": /sent (.+) of \1 in/.test(stdout) && stored().length === 3,
          });
        });
        return [...first, ...second];
      } finally {
        rmSync(root, { recursive: true });
      }
    },
  );

  await check(
    "it reaches S3 with the keys of its Secret or of its role, trusts the CA, and fails if it is refused",
    () =>
      startNode(folder, rendered.get("ci/backup-s3.yaml"), [], async (_, work, bootstrap) => {
        const { server, asked, address, ca } = await refusingS3();
        const secrets = {
          "s3-keys": { credentials: "[default]\naws_access_key_id=of-secret\naws_secret_access_key=s\n" },
          "s3-ca": { "ca.crt": ca },
          token: "the-token",
        };
        const wrong = [];
        for (const [use, signed] of [
          ["ci/backup-s3.yaml", /^\/backups.*shop.* Credential=of-secret\/\d+\/us-east-1\//],
          ["ci/backup-role.yaml", /^\/backups.* Credential=of-role\/\d+\/eu-north-1\//],
        ]) {
          const addresses = { [BOOTSTRAP]: bootstrap, "127.0.0.1:9000": address };
          const ended = await podAt(join(work, use), folder, jobOf(rendered.get(use)), secrets, addresses)().catch(
            (error) => error,
          );
          if (ended.code !== 1 || !ended.stderr.includes("access denied") || !signed.test(asked.at(-1)))
            wrong.push(`${use}: ${ended.code}: ${ended.stderr}: ${asked.at(-1)}`);
        }
        server.close().closeAllConnections();
        return wrong;
      }),
  );
}
