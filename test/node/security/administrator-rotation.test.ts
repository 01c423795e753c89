/** A rotation of the administrator's password file, in a node and in a command. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeEach, expect, test, vi } from "vitest";
import { readClientFile } from "../../../src/cli/connect/client-config.js";
import { unusedNames } from "../../../src/cli/connect/client-setting-categories.js";
import { withPasswordRotation } from "../../../src/cli/connect/with-password-rotation.js";
import { AccessRejected, BadCredentials } from "../../../src/client/cluster/errors.js";
import { retryRejectedLogin } from "../../../src/client/cluster/retry-rejected-login.js";
import { loadSettings } from "../../../src/node/load-settings.js";
import { readAdministrator } from "../../../src/node/security/listener-sasl-settings.js";
import type { Clock } from "../../../src/platform/world/clock.js";
import { CredentialLookup } from "../../../src/protocol/security/sasl/credential-lookup.js";

const directory = mkdtempSync(join(tmpdir(), "kontiki-rotation-")).replaceAll("\\", "/");
const save = (name: string, text: string) => writeFileSync(`${directory}/${name}`, text);
const LOGIN = `config.providers=dir
config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider
kontiki.admin.user=\${dir:${directory}:username}
kontiki.admin.password=\${dir:${directory}:password}
`;
beforeEach(() => {
  save("username", "admin");
  save("password", "old");
  save("node", `process.roles=broker\nnode.id=1\ncontroller.listener.names=CONTROLLER\nlog.dirs=/data\n${LOGIN}`);
  save("client", `security.protocol=SASL_PLAINTEXT\n${LOGIN}`);
});
afterEach(() => vi.unstubAllEnvs());
afterAll(() => rmSync(directory, { recursive: true }));

const start = () => readAdministrator(loadSettings(`${directory}/node`, {}).settings.of("SASL_SSL"));
const newUsers = () => new CredentialLookup(() => new Map(), new Uint8Array(32));

test("a reloaded password has the same credential as after a restart", () => {
  const [administrator, users] = [start(), newUsers()];
  const old = users.credential("SCRAM-SHA-512", "admin", administrator);
  save("password", " new \n");
  expect(administrator?.reload?.()).toBeNull();
  const rotated = users.credential("SCRAM-SHA-512", "admin", administrator);
  expect(rotated).not.toEqual(old);
  expect(rotated).toEqual(newUsers().credential("SCRAM-SHA-512", "admin", start()));
});

test.each([null, "", " \n"])("a node keeps its password if the file becomes %j", (text) => {
  const administrator = start();
  if (text === null) rmSync(`${directory}/password`);
  else save("password", text);
  expect(administrator?.reload?.()).toContain("the previous password remains valid");
  expect(administrator?.password).toBe("old");
  expect(start).toThrow("kontiki.admin.password");
});

test("a new user name requires a restart, but the old password is replaced immediately", () => {
  const administrator = start();
  save("username", "root");
  save("password", "new");
  expect(administrator?.reload?.()).toContain("restart the node");
  expect(administrator).toMatchObject({ name: "admin", password: "new" });
});

test("config.providers in a client file is not reported as unused", () => {
  expect(unusedNames(readClientFile(`${directory}/client`, {}).values)).toEqual([]);
});

/** Authenticates to a broker whose password depends on the time. @returns the elapsed time, or the error */
async function logIn(passwordAt: (nowMs: number) => string, Rejection = BadCredentials): Promise<number | string> {
  let nowMs = 0;
  const clock = { nowMs: () => nowMs, sleep: (ms: number) => Promise.resolve(void (nowMs += ms)) } as Clock;
  const access = withPasswordRotation(readClientFile(`${directory}/client`, {}), []);
  const { sasl } = access.security;
  const connect = () =>
    sasl !== null && "password" in sasl && sasl.password === passwordAt(nowMs)
      ? Promise.resolve(nowMs)
      : Promise.reject(new Rejection(`rejected after ${nowMs} ms`));
  return retryRejectedLogin({ clock, ...access }, connect).catch((error: Error) => error.message);
}

test("a command retries a rejected password only for KONTIKI_ROTATION_WAIT", async () => {
  expect(await logIn(() => "other")).toBe("rejected after 0 ms");
  vi.stubEnv("KONTIKI_ROTATION_WAIT", "30s");
  expect(await logIn(() => "other")).toBe("rejected after 30000 ms");
  expect(await logIn(() => "other", AccessRejected)).toBe("rejected after 0 ms");
  expect(await logIn((nowMs) => (nowMs < 9_000 ? "older" : "old"))).toBe(9_000);
});

test("a command reads its password again after the broker has rejected it", async () => {
  vi.stubEnv("KONTIKI_ROTATION_WAIT", "30s");
  const rotate = (nowMs: number) => {
    if (nowMs === 0) rmSync(`${directory}/password`);
    else save("password", "new");
    return "new";
  };
  expect(await logIn(rotate)).toBe(6_000);
});
