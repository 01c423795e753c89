/** `kontiki acls` against a cluster that has an authorizer. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { startCluster, type Cluster } from "../../../src/node/in-process-cluster.js";
import { addAcls, deleteAcls, listAcls } from "../../../src/tools/access/acls.js";
import { filtersOf, rulesOf, type RuleWords } from "../../../src/tools/access/acl-options.js";
import type { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { describeUserScramCredentials, alterUserScramCredentials } from "../../../src/client/admin/users.js";
import { errorCode } from "../../../src/protocol/wire/errors.js";
import { DeleteAclsRequest } from "../../../src/protocol/wire/messages/31-delete-acls.js";
import { AlterUserScramCredentialsRequest } from "../../../src/protocol/wire/messages/51-alter-user-scram-credentials.js";
import { deleteUser } from "../../../src/tools/access/users.js";
import { expectFailure, intercept } from "../common/failures.js";
import { withClient } from "../../broker/server/client.js";

let cluster: Cluster;
beforeAll(async () => {
  cluster = await startCluster({
    nodes: 1,
    settings: {
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "super.users": "User:ANONYMOUS",
    },
  });
});
afterAll(() => cluster.close());
const run = <T>(command: (client: KafkaClient) => Promise<T>) => withClient(cluster, command);

const add = (words: RuleWords) => run((client) => addAcls(client, rulesOf(words)));
const list = (words: RuleWords) => run((client) => listAcls(client, filtersOf(words, "match")));
const remove = (words: RuleWords, yes: boolean, asked: string[] = []) =>
  run((client) => deleteAcls(client, filtersOf(words, "literal"), (text) => Promise.resolve((asked.push(text), yes))));

test("ACLs are added, found by filter, and deleted with the options that added them", async () => {
  expect((await list({})).text).toBe("no ACLs");
  await add({ allow: ["alice"], operation: ["read"], topic: ["orders"] });
  await add({ allow: ["shop"], producer: true, topic: ["ord"], prefixed: true });
  await add({ allow: ["till"], consumer: true, topic: ["orders"], group: ["tills"] });
  await add({ deny: ["*"], operation: ["all"], cluster: true, host: ["10.0.0.7"] });

  expect((await list({})).text.split("\n")).toEqual([
    "PRINCIPAL   PERMISSION  OPERATIONS               RESOURCE                        HOST",
    "User:*      deny        all                      cluster                         10.0.0.7",
    "User:till   allow       read                     group tills                     *",
    "User:shop   allow       create, describe, write  all topics that begin with ord  *",
    "User:alice  allow       read                     topic orders                    *",
    "User:till   allow       describe, read           topic orders                    *",
  ]);
  expect((await list({ topic: ["orders"], operation: ["write"] })).data).toEqual([
    {
      type: "topic",
      pattern: "prefixed",
      name: "ord",
      permission: "allow",
      operation: "write",
      host: "*",
      principal: "User:shop",
    },
  ]);
  expect((await list({ topic: ["ord"], prefixed: true })).data).toHaveLength(3);

  const asked: string[] = [];
  await expect(remove({ principal: ["till"] }, false, asked)).rejects.toThrow("nothing was deleted");
  expect(asked).toEqual([expect.stringMatching(/User:till.*\n\nThese 3 ACLs will be deleted\.$/s)]);
  expect((await list({ principal: ["till"] })).data).toHaveLength(3);
  expect((await remove({ principal: ["till"] }, true)).data).toHaveLength(3);
  // deleting a single ACL needs no confirmation
  expect((await remove({ allow: ["alice"], operation: ["read"], topic: ["orders"] }, false)).data).toHaveLength(1);
  await expect(remove({ topic: ["ord"] }, true)).rejects.toThrow("no ACL matches"); // this ACL was added as a prefix
  expect((await list({})).data).toHaveLength(4);
});

const FAILED = { errorCode: errorCode("UNKNOWN_SERVER_ERROR"), errorMessage: null };

test("a deletion that fails for one ACL reports the one that was deleted", async () => {
  await add({ allow: ["partial"], operation: ["read"], topic: ["gone", "kept"] });
  intercept<{ filters: unknown[] }>(DeleteAclsRequest, async ({ filters }, send) => {
    const { filterResults } = (await send({ filters: filters.slice(0, 1) })) as { filterResults: unknown[] };
    return { filterResults: [...filterResults, { errorCode: 0, matchingAcls: [FAILED] }] };
  });
  await expectFailure(remove({ topic: ["gone", "kept"] }, true), /cannot delete.*deleted 1 ACL:.*topic gone +\*$/s);
  expect((await list({ topic: ["gone", "kept"] })).data).toMatchObject([{ name: "kept" }]);
});

test("deleting a user fails while one of its credentials remains, and can be repeated", async () => {
  for (const mechanism of ["SCRAM-SHA-256", "SCRAM-SHA-512"] as const) {
    const users = ["leaving", "staying"].map((name) => ({ name, mechanism, password: "secret", iterations: 4096 }));
    await run((client) => alterUserScramCredentials(client, users));
  }
  const credentialCounts = async () => {
    const users = await run((client) => describeUserScramCredentials(client, null));
    return Object.fromEntries(users.map(({ name, credentials }) => [name, credentials.length]));
  };
  let requests = 0;
  intercept(AlterUserScramCredentialsRequest, (body, send) =>
    ++requests === 2 ? { results: [{ user: "leaving", ...FAILED }] } : send(body),
  );
  await expectFailure(
    run((client) => deleteUser(client, "leaving")),
    "was already changed",
  );
  expect(await credentialCounts()).toEqual({ leaving: 1, staying: 2 });
  await run((client) => deleteUser(client, "leaving"));
  expect(await credentialCounts()).toEqual({ staying: 2 });
});
