/** Profiles and commands for several topics, typed in a shell. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as fc from "fast-check";
import { expect, onTestFinished, test } from "vitest";
import { readClientProperties } from "../../src/cli/connect/librdkafka-config-translation.js";
import { profileText } from "../../src/cli/connect/profile-file.js";
import { MAIN } from "../launch.mjs";
import { Authority } from "../protocol/security/certificates.js";
import { cluster } from "../testing/kit/stage.js";

function shell(variables: Record<string, string> = {}) {
  const home = mkdtempSync(join(tmpdir(), "kontiki-profiles, "));
  onTestFinished(() => rmSync(home, { recursive: true }));
  const env = { PATH: process.env["PATH"], XDG_CONFIG_HOME: home, ...variables };
  const run = (line: string) =>
    new Promise<{ code: number; out: string; err: string }>((resolve) => {
      const script = `kontiki() { "$0" "${MAIN}" "$@" < /dev/null; }; ${line}`;
      execFile("sh", ["-c", script, process.execPath], { env, cwd: home }, (error, out, err) =>
        resolve({ code: Number(error?.code ?? 0), out, err }),
      );
    });
  return { run, home, file: join(home, "kontiki/profiles/prod.properties") };
}

test("a connection profile applies completely or not at all, and commands that change data print its name", async () => {
  const prod = await cluster({ nodes: 1, users: { alice: "se\\cret" } });
  const other = await cluster({ nodes: 1, topics: { other: {} } });
  const { run, home, file } = shell();
  const login = "security.protocol=SASL_PLAINTEXT\r\nsasl.mechanisms=SCRAM-SHA-512\r\nsasl.username=alice\r\n";
  writeFileSync(join(home, "client"), `\ufeff${login}sasl.password=se\\cret\r\n`);
  const add = `kontiki profile add prod --bootstrap ${prod.bootstrapServers} --command-config client`;
  const added = await run(`${add} && rm client && kontiki profile use prod && kontiki profile list --json`);
  expect(added).toMatchObject({ code: 0, err: "" });
  expect(added.out).toContain('"user": "alice"');
  expect(added.out).not.toContain("cret");
  expect([file, join(file, "..")].map((path) => statSync(path).mode & 0o777)).toEqual([0o600, 0o700]);
  const err = `note: using profile prod (${prod.bootstrapServers})\n`;
  expect(await run("kontiki topics create a -r 1")).toMatchObject({ code: 0, err });

  // The other cluster has no SASL listener, so it would reject the profile's credentials.
  const exported = `export KONTIKI_BOOTSTRAP=${other.bootstrapServers};`;
  expect((await run(`${exported} kontiki topics list`)).out).toContain("other");
  const explicit = await run(`${exported} kontiki --profile prod topics describe other`);
  expect(explicit.err).toContain("ignoring KONTIKI_BOOTSTRAP");
  expect(explicit.err).toContain('"kontiki topics list --profile prod"');
  const copy = await run(`kontiki copy --from ${other.bootstrapServers} --all-topics`);
  expect(copy.err).toContain("does not default to the current profile");
  const ambiguous = await run(`${exported} KONTIKI_PROFILE=prod kontiki topics delete other`);
  expect(ambiguous.err).toContain("both KONTIKI_PROFILE and KONTIKI_BOOTSTRAP are set");
  const withFile = (text: string) => run(`echo ${text} > file; kontiki topics list --command-config file`);
  expect((await withFile(`bootstrap.servers=${other.bootstrapServers}`)).out).toContain("other");
  // Incomplete credentials, so that no connection is opened even if the check is missing.
  expect((await withFile("security.protocol=SASL_PLAINTEXT")).err).toContain("names no brokers");

  writeFileSync(file, "");
  expect((await run("kontiki topics list")).err).toContain("profile prod has no brokers");
  rmSync(file);
  expect((await run("kontiki topics list")).err).toContain("profile prod does not exist");
  writeFileSync(join(home, "kontiki/current-profile"), "");
  expect((await run("kontiki topics list")).err).toContain("contains no profile name");
  expect(await run(`kontiki topics list --bootstrap ${other.bootstrapServers}`)).toMatchObject({ code: 0, err: "" });
});

test("an empty variable never selects localhost in place of a profile", async () => {
  const { bootstrapServers } = await cluster({ nodes: 1 });
  const { run } = shell();
  const list = `KONTIKI_PROFILE= kontiki profile list`;
  expect(await run(list)).toMatchObject({ code: 0, err: expect.not.stringContaining("empty") as string });
  await run(`kontiki profile add prod --bootstrap ${bootstrapServers} && kontiki profile use prod`);
  // The options are incomplete, so that no connection is opened even if a check is missing.
  for (const name of ["KONTIKI_PROFILE", "KONTIKI_BOOTSTRAP", "KONTIKI_COMMAND_CONFIG"])
    expect(await run(`${name}= kontiki quotas delete`)).toMatchObject({
      code: 2,
      err: expect.stringContaining(name) as string,
    });
  for (const option of ["--profile prod", `--bootstrap ${bootstrapServers}`])
    expect(await run(`KONTIKI_PROFILE= kontiki topics list ${option}`)).toMatchObject({ code: 0 });
});

test("a profile is shown without secrets, and unsupported registry settings are reported when it is added", async () => {
  const { run, home, file } = shell();
  const settings = `security.protocol=SASL_PLAINTEXT sasl.mechanisms=PLAIN sasl.username=alice sasl.password=canary
    unknown.token=canary canary schema.registry.url=http://127.0.0.1:1 basic.auth.user.info=bob:canary`;
  writeFileSync(join(home, "client"), settings.replace(/\s+/g, "\n").replace("\ncanary\n", "\ncanary=1\n"));
  const registry = "--registry http://bob:canary@127.0.0.1:2";
  const added = await run(`kontiki profile add prod --bootstrap 127.0.0.1:1 --command-config client ${registry}`);
  expect(added.err).toContain("not saving schema.registry.url, basic.auth.user.info");
  expect(readFileSync(file, "utf8")).not.toContain("schema.registry");
  expect(await run("kontiki profile show")).toMatchObject({ code: 2, out: "" });
  const [text, json] = [await run("kontiki profile show prod"), await run("kontiki profile show prod --json")];
  expect(JSON.stringify([text, json])).not.toContain("canary");
  expect(text.out).toMatch(/user: alice[^]*bootstrap.servers +127.0.0.1:1/);
  expect(JSON.parse(json.out)).toMatchObject({
    current: false,
    settings: { "sasl.password": "[hidden]", "kontiki.registry.url": "http://127.0.0.1:2" },
  });
});

test("repeated options that select data are combined", async () => {
  const { bootstrapServers } = await cluster({ nodes: 1, topics: { a: { partitions: 3 }, b: {} } });
  const { run } = shell({ KONTIKI_BOOTSTRAP: bootstrapServers });
  const read = (options: string) => run(`kontiki consume a --no-follow ${options} | sort | xargs`);
  await run("for n in 0 1 2; do echo v$n > record; kontiki produce a -p $n -k k$n --file record; done");
  expect((await read("--partition 0 --partition 2,0")).out).toBe("v0 v2\n");
  expect((await read("--key k1 --key k2")).out).toBe("v1 v2\n");
  expect((await read("--where 'partition == 0 || partition == 1' --where 'partition > 0'")).out).toBe("v1\n");
  const alone = await read("--where 'true) || (true'");
  expect(alone.err).not.toBe("");
  expect(await read("--where 'offset > 0' --where 'true) || (true'")).toEqual(alone);
  await run("kontiki topics empty a --partition 0 --partition 1 --yes");
  expect((await read("")).out).toBe("v2\n");
  const quotas = await run("kontiki quotas set --user x --user y --client-id c --produce 1MiB");
  expect(quotas.out).toMatch(/user x, client-id c.*\nuser y, client-id c/);
  const partial = await run("kontiki quotas delete --user x --user z --client-id c");
  expect(partial.code).toBe(1);
  expect(partial.err).toMatch(/before the error: deleted the quotas of user x[^]*user z.* has no quota/);
  const { out } = await run("kontiki brokers config --name log.retention.ms --name num.partitions");
  expect(out).toMatch(/log.retention.ms[^]*num.partitions/);
  expect(await run("kontiki transactions list --pattern 'a.*' --pattern b")).toMatchObject({ code: 0 });
}, 120_000);

test("registry credentials from the environment are not sent to a profile's schema registry", async () => {
  const received: unknown[] = [];
  const server = createServer(({ headers, url }, response) => {
    received.push(headers.authorization);
    response.end(url?.startsWith("/config") ? '{"compatibilityLevel":"NONE"}' : "[]");
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const { run } = shell({ KONTIKI_REGISTRY: `http://${address}/other`, KONTIKI_REGISTRY_TOKEN: "secret" });
  await run(`kontiki profile add prod --bootstrap ${address} --registry http://${address}`);
  expect((await run("kontiki schemas list --profile prod")).err).toContain("would receive its credentials");
  expect(await run("unset KONTIKI_REGISTRY_TOKEN; kontiki schemas list --profile prod")).toMatchObject({ code: 0 });
  expect(new Set(received)).toEqual(new Set([undefined]));
});

test("add makes paths absolute, and rejects unsafe and existing names", async () => {
  const { run, home, file } = shell();
  writeFileSync(join(home, "ca.pem"), Authority.create().certificate);
  writeFileSync(join(home, "client"), "bootstrap.servers=127.0.0.1:1\nsecurity.protocol=SSL\nssl.ca.location=ca.pem");
  const add = (name: string) => run(`kontiki profile add ${name} --command-config client`);
  expect((await add("prod")).code).toBe(0);
  expect(readFileSync(file, "utf8")).toContain(join(home, "ca.pem"));
  expect((await add("prod")).err).toContain("--force");
  expect((await add("../prod")).err).toContain("invalid profile name");
  const elsewhere = await run("cd kontiki; kontiki profile add other --command-config ../client");
  expect(elsewhere.err).toContain("ca.pem does not exist; paths are relative to the working directory");
});

test("a connection error names the profile, and advice for an administrator does not", async () => {
  const prod = await cluster({
    nodes: 1,
    users: { alice: "secret" },
    settings: { "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer" },
  });
  const { run, home } = shell();
  const login = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\nsasl.username=alice\n";
  writeFileSync(join(home, "client"), `${login}sasl.password=secret`);
  await run(`kontiki profile add prod --bootstrap ${prod.bootstrapServers} --command-config client`);
  const { out } = await run("kontiki profile use prod; kontiki topics create a b");
  expect(out).toContain("error: cannot create topic a:");
  expect(out).toContain(`--operation create --bootstrap ${prod.bootstrapServers}"`);
  await prod.close();
  expect((await run("kontiki topics list")).err).toContain("you meant to use profile prod");
});

test("a saved password is read back unchanged", async () => {
  const property = fc.property(fc.string({ unit: fc.constantFrom(..."\\\n\r=:# unä") }), (text) => {
    const saved = profileText(new Map([["sasl.password", `x${text}`]]));
    expect(readClientProperties(saved).values.get("sasl.password")).toBe(`x${text}`);
  });
  await fc.assert(property, { seed: 1 });
});

test("several topics have a result each, and delete checks all of them first", async () => {
  const { run } = shell({ KONTIKI_BOOTSTRAP: (await cluster({ nodes: 1 })).bootstrapServers });
  const json = async (line: string) => {
    const { code, out } = await run(`kontiki topics ${line} --json`);
    return [code, JSON.parse(out) as unknown];
  };
  const exists = { name: "orders", error: expect.stringContaining("already exists") as unknown };
  expect(await json("create a1 orders a2")).toMatchObject([1, [{ name: "a1" }, exists, { name: "a2" }]]);
  expect(await run("kontiki topics delete a1 missing")).toMatchObject({ code: 1, out: "" });
  for (const line of [
    "create a3 6",
    "create a3 --config segment.ms=1d retention.ms=-1",
    "delete a1 –dry-run --if-exists",
  ])
    expect(await run(`kontiki topics ${line}`)).toMatchObject({ code: 2, out: "" });
  expect(await json("delete a1 a2 --dry-run")).toMatchObject([0, [{ deleted: false }, { deleted: false }]]);
  expect(await json("list 'a*'")).toMatchObject([0, [{ name: "a1" }, { name: "a2" }]]);
  expect(await json("delete a1 a1 missing --if-exists")).toMatchObject([0, [{ deleted: true }, { deleted: false }]]);
  expect(await json("describe a2")).toMatchObject([0, { name: "a2" }]);
});
