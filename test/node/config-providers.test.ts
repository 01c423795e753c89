/** Values from files and the environment, resolved as Kafka's config providers resolve them. */
import { chmodSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { loadClientSettings, loadSettings } from "../../src/node/load-settings.js";

/** The path has forward slashes even on Windows, because a backslash starts an escape in a properties file. */
const folder = mkdtempSync(join(tmpdir(), "kontiki-providers-")).replaceAll("\\", "/");
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const PACKAGE = "org.apache.kafka.common.config.provider";
const PROVIDERS = `config.providers=file,dir,env
config.providers.file.class=${PACKAGE}.FileConfigProvider
config.providers.dir.class=${PACKAGE}.DirectoryConfigProvider
config.providers.env.class=${PACKAGE}.EnvVarConfigProvider
`;
const NODE = "process.roles=broker\nnode.id=1\ncontroller.listener.names=CONTROLLER\nlog.dirs=/data\n";

const save = (name: string, content: string | Buffer): string => {
  const file = `${folder}/${name}`;
  writeFileSync(file, content);
  return file;
};
/** The resolved value of a setting that contains `reference`. */
const found = (reference: string, environment: Readonly<Record<string, string>> = {}, more = ""): string | null =>
  loadSettings(
    save("node.properties", `${NODE}${PROVIDERS}${more}broker.rack=${reference}\n`),
    environment,
  ).settings.text("broker.rack");
const refusal = (run: () => unknown): string => {
  try {
    run();
  } catch (error) {
    return (error as Error).message;
  }
  throw new Error("it was taken");
};

describe("a value is found", () => {
  test("in a properties file, in a file of its own, in the environment, and embedded in other text", () => {
    const names = save("names.properties", "# ours\nkeystore = s3cret\nother=x\n");
    save("alone", "s3cret");
    expect(found(`\${file:${names}:keystore}`)).toBe("s3cret");
    expect(found(`\${dir:${folder}:alone}`)).toBe("s3cret");
    expect(found("${env:RACK}", { RACK: "s3cret" })).toBe("s3cret");
    expect(found(`a \${env:RACK} and \${dir:${folder}:alone}!`, { RACK: "b" })).toBe("a b and s3cret!");
  });

  test.each([
    ["a line end", Buffer.from("größe\n")],
    ["the line end of Windows", Buffer.from("größe\r\n")],
    ["a byte order mark", Buffer.from("\ufeffgröße")],
    ["UTF-16", Buffer.from("\ufeffgröße\r\n", "utf16le")],
  ])("regardless of encoding and line ending: %s", (_, bytes) => {
    save("saved", bytes);
    expect(found(`"\${dir:${folder}:saved}"`)).toBe('"größe"');
  });

  test.skipIf(process.platform === "win32")("behind two symbolic links, as in a mounted Secret", () => {
    mkdirSync(join(folder, "..2026"));
    save("..2026/password", "s3cret");
    symlinkSync("..2026", join(folder, "..data"));
    symlinkSync("..data/password", join(folder, "password"));
    expect(found(`\${dir:${folder}:password}`)).toBe("s3cret");
  });

  test("once: references and replacement patterns inside the value stay literal", () => {
    save("dollars", "${env:HOME} $& $1 {id}");
    expect(
      loadClientSettings(save("client.properties", `${PROVIDERS}ssl.key.password=\${dir:${folder}:dollars}\n`), {
        HOME: "/root",
      }).get("ssl.key.password"),
    ).toBe("${env:HOME} $& $1 {id}");
  });

  test("if the providers are configured in the environment", () => {
    const environment = {
      KAFKA_CONFIG_PROVIDERS: "env",
      KAFKA_CONFIG_PROVIDERS_ENV_CLASS: `${PACKAGE}.EnvVarConfigProvider`,
      KAFKA_BROKER_RACK: "${env:MINE}",
      MINE: "b",
    };
    const { settings, warnings } = loadSettings(save("node.properties", NODE), environment);
    expect([settings.text("broker.rack"), warnings]).toEqual(["b", []]);
  });
});

describe("startup fails", () => {
  test.each([
    ["${file:FOLDER/none:key}", "file FOLDER/none does not exist"],
    ["${file:FOLDER/names.properties:kee}", "the file has no key kee"],
    ["${file:FOLDER/names.properties}", "followed by a colon"],
    ["${dir:FOLDER:none}", "file FOLDER/none does not exist"],
    ["${dir:FOLDER/sub:../names.properties}", "must not contain a directory"],
    ["${env:NONE}", "the variable NONE is not set"],
    ["${vault:secret/data:key}", "config.providers does not list vault"],
  ])("%s", (given, reason) => {
    save("names.properties", "keystore=s3cret\n");
    const reference = given.replace("FOLDER", folder);
    const said = refusal(() => found(reference));
    expect(said).toContain(`broker.rack: ${reference}: `);
    expect(said.replaceAll("\\", "/")).toContain(reason.replace("FOLDER", folder));
    expect(said).toMatch(/\(line \d+ of .*node\.properties\)$/);
    expect(said).not.toContain("s3cret");
  });

  test("for a path or name outside the allowed list", () => {
    mkdirSync(join(folder, "in"), { recursive: true });
    save("in/one", "1");
    save("out", "s3cret");
    const paths = `config.providers.dir.param.allowed.paths=/nowhere,${folder}/in\n`;
    expect(found(`\${dir:${folder}/in:one}`, {}, paths)).toBe("1");
    for (const place of [folder, `${folder}/in/..`, `${folder}/inner`])
      expect(refusal(() => found(`\${dir:${place}:out}`, {}, paths))).toContain("is outside allowed.paths");
    const names = "config.providers.env.param.allowlist.pattern=RACK_.*\n";
    expect(found("${env:RACK_A}", { RACK_A: "a" }, names)).toBe("a");
    expect(refusal(() => found("${env:A_RACK_}", { A_RACK_: "s3cret" }, names))).toContain("does not allow");
  });

  test("for a misspelt provider parameter, and for an unknown provider class", () => {
    const said = refusal(() => found("${env:HOME}", { HOME: "x" }, "config.providers.env.param.allowed=RACK\n"));
    expect(said).toContain("config.providers.env.param.allowed: no such parameter");
    const other = "config.providers.env.class=com.example.Vault\n";
    expect(refusal(() => found("${env:HOME}", { HOME: "x" }, other))).toContain("com.example.Vault: must be");
    expect(found("b", {}, other)).toBe("b"); // The unknown provider is never used here.
  });

  test("for an invalid value, which no message reveals", () => {
    save("alone", "s3cret");
    const file = save("node.properties", `${NODE}${PROVIDERS}log.retention.hours=\${dir:${folder}:alone}\n`);
    const said = refusal(() => loadSettings(file, {}));
    expect(said).toContain("log.retention.hours=[hidden]: must be a whole number");
    expect(said).not.toContain("s3cret");
  });
});

test("an ignored setting is not resolved, and a value without a provider is unchanged", () => {
  const { settings, warnings } = loadSettings(
    save("node.properties", `${NODE}my.own=\${vault:a:b}\nbroker.rack=$1 \${x} {a:b}\n`),
    {},
  );
  expect(settings.text("broker.rack")).toBe("$1 ${x} {a:b}");
  expect(warnings).toEqual([expect.stringContaining("my.own: unknown setting, ignored")]);
});

test("every unresolved reference in a client file is reported on its own line", () => {
  const file = save("client.properties", `${PROVIDERS}a=\${env:A}\nb=\${env:B}\nc=\${env:C}\n`);
  expect(refusal(() => loadClientSettings(file, { B: "s3cret" }))).toBe(
    `a: \${env:A}: the variable A is not set (${file})\nc: \${env:C}: the variable C is not set (${file})`,
  );
  expect(refusal(() => loadClientSettings(join(folder, "nobody"), {}))).toContain("nobody does not exist");
});

const ignoresFileModes = process.platform === "win32" || process.getuid?.() === 0;

test.skipIf(ignoresFileModes)("a file that this user may not read is named", () => {
  chmodSync(save("locked", "s3cret"), 0);
  expect(refusal(() => found(`\${dir:${folder}:locked}`))).toContain("is not readable by this user");
});
