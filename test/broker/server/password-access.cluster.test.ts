/** Who can read and replace password hashes in a cluster without an authorizer. */
import { expect, test } from "vitest";
import { exportCredentials, importCredentials } from "../../../src/client/admin/users.js";
import {
  AlterUserScramCredentialsRequest,
  AlterUserScramCredentialsResponse,
} from "../../../src/protocol/wire/messages/51-alter-user-scram-credentials.js";
import { errorName } from "../../../src/protocol/wire/errors.js";
import { backup } from "../../../src/tools/backup/backup.js";
import { cluster } from "../../testing/kit/stage.js";
import { folderStore, logIn, silentLine } from "../../tools/backup/stage.js";

const start = () => cluster({ settings: { "super.users": "User:admin" }, users: { admin: "a", alice: "b" } });

test("only a super user can export password hashes or back them up", async () => {
  const kafka = await start();
  const [admin, alice] = [await logIn(kafka, "admin", "a"), await logIn(kafka, "alice", "b")];
  expect(await exportCredentials(alice)).toMatchObject({ error: "CLUSTER_AUTHORIZATION_FAILED", credentials: [] });
  expect((await exportCredentials(admin))?.credentials.map(({ user }) => user)).toContain("alice");
  await expect(backup(alice, await folderStore(), { topics: null }, silentLine())).rejects.toThrow(
    /super\.users.*--without users/,
  );
  await backup(admin, await folderStore(), { topics: null }, silentLine());
});

test("an ordinary user cannot become a super user by replacing its password", async () => {
  const kafka = await start();
  const [admin, alice] = [await logIn(kafka, "admin", "a"), await logIn(kafka, "alice", "b")];
  const own = ((await exportCredentials(admin))?.credentials ?? []).filter(({ user }) => user === "alice");
  const ownAs = (user: string) => own.map((one) => ({ ...one, user }));
  expect(await importCredentials(alice, ownAs("admin"))).toMatchObject({ error: "CLUSTER_AUTHORIZATION_FAILED" });
  expect(await importCredentials(alice, ownAs("bob"))).toMatchObject({ error: "NONE" });

  const hash = { mechanism: 1, iterations: 4_096, salt: Buffer.alloc(16, 1), saltedPassword: Buffer.alloc(32, 1) };
  const response = await alice.ask(AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse, {
    deletions: [],
    upsertions: ["admin", "bob"].map((name) => ({ name, ...hash })),
  });
  expect(response.results.map(({ user, errorCode }) => `${user} ${errorName(errorCode)}`)).toEqual([
    "admin CLUSTER_AUTHORIZATION_FAILED",
    "bob NONE",
  ]);
  await logIn(kafka, "admin", "a");
  expect(await importCredentials(admin, ownAs("admin"))).toMatchObject({ error: "NONE" });
});
