/** Command-line options for ACLs and passwords. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as fc from "fast-check";
import { afterAll, describe, expect, test } from "vitest";
import { ACCESS } from "../broker/server/access-table.js";
import { API_PERMISSIONS, rejectionOf, permissionOn, permissionFor } from "../../src/client/cluster/error-responses.js";
import { newPassword, typedTwice } from "../../src/cli/new-password.js";
import { filtersOf, operations, rulesOf, type RuleWords } from "../../src/tools/access/acl-options.js";
import { UsageError } from "../../src/client/cluster/errors.js";

test("the advice for a denied user names the first permission that brokers require on the resource type", () => {
  for (const [api, right] of Object.entries(API_PERMISSIONS)) {
    const type = right.slice(right.indexOf(" "));
    expect([api, ACCESS[api as keyof typeof API_PERMISSIONS].find((need) => need.right.endsWith(type))?.right]).toEqual(
      [api, right],
    );
  }
  const refusal = (error: "TOPIC_AUTHORIZATION_FAILED" | "INVALID_REQUEST") =>
    rejectionOf("t", { error }, permissionFor({ user: null }, "DeleteTopics", "t")).message;
  expect(refusal("TOPIC_AUTHORIZATION_FAILED")).toContain(
    '"kontiki acls add --allow USER --topic t --operation delete"',
  );
  expect(refusal("INVALID_REQUEST")).toBe("t: INVALID_REQUEST");
  const advice = (user: string) => `"${permissionOn({ user }, "cluster", "alter").command}"`;
  expect(advice("alice")).toContain('"kontiki acls add --allow alice --cluster --operation alter"');
  expect(advice("o'neil $& co")).toContain("--allow 'o'\\''neil $& co' --cluster");
});

describe("ACLs", () => {
  const short = (words: Parameters<typeof rulesOf>[0]) =>
    rulesOf(words).map(
      ({ permission, principal, operation, type, pattern, name, host }) =>
        `${permission} ${principal} ${operation} ${type} ${pattern} ${name} ${host}`,
    );

  test("every combination of option values creates an ACL", () => {
    expect(
      short({ allow: ["a", "User:b"], deny: ["*"], operation: ["read"], topic: ["t"], host: ["10.0.0.1"] }),
    ).toEqual([
      "allow User:a read topic literal t 10.0.0.1",
      "allow User:b read topic literal t 10.0.0.1",
      "deny User:* read topic literal t 10.0.0.1",
    ]);
    expect(short({ allow: ["a"], operation: ["all"], topic: ["t"], cluster: true, prefixed: true })).toEqual([
      "allow User:a all topic prefixed t *",
      "allow User:a all cluster literal kafka-cluster *", // the cluster resource has no name to prefix
    ]);
  });

  test("the producer and consumer shortcuts match those of kafka-acls.sh", () => {
    expect(short({ allow: ["a"], producer: true, topic: ["t"], transactionalId: ["x"] })).toEqual([
      "allow User:a write topic literal t *",
      "allow User:a describe topic literal t *",
      "allow User:a create topic literal t *",
      "allow User:a write transactional-id literal x *",
      "allow User:a describe transactional-id literal x *",
    ]);
    expect(short({ allow: ["a"], consumer: true, topic: ["t"], group: ["g"] })).toEqual([
      "allow User:a read topic literal t *",
      "allow User:a describe topic literal t *",
      "allow User:a read group literal g *",
    ]);
    expect(short({ allow: ["a"], producer: true, consumer: true, topic: ["t"], group: ["g"] })).toHaveLength(5);
  });

  test("with a shortcut, each named resource gets the operations that producers and consumers need on it", () => {
    expect(short({ allow: ["a"], consumer: true, topic: ["t"], group: ["g"], transactionalId: ["x"] })).toEqual([
      "allow User:a read topic literal t *",
      "allow User:a describe topic literal t *",
      "allow User:a write transactional-id literal x *",
      "allow User:a describe transactional-id literal x *",
      "allow User:a read group literal g *",
    ]);
    expect(short({ allow: ["a"], producer: true, topic: ["t"], group: ["g"], cluster: true }).slice(3)).toEqual([
      "allow User:a read group literal g *",
      "allow User:a idempotent-write cluster literal kafka-cluster *",
    ]);
  });

  test.each([
    [{ operation: ["read"], topic: ["t"] }, "missing --allow USER or --deny USER"],
    [{ allow: ["a"], operation: ["read"] }, "missing the resource: --topic"],
    [{ allow: ["a"], topic: ["t"] }, "missing --operation, --producer or --consumer"],
    [{ allow: ["a"], topic: ["t"], consumer: true }, "--consumer also requires --group"],
    [{ allow: ["a"], producer: true }, "require --topic"],
    [{ allow: ["a"], consumer: true, topic: ["t"], group: ["g"], cluster: true }, "run a separate command"],
    [{ allow: ["a"], producer: true, operation: ["read"], topic: ["t"] }, "--operation cannot be combined"],
    [{ allow: ["a"], operation: ["write"], group: ["g"] }, "--operation write: a group supports only read, delete"],
    [{ allow: ["a"], operation: ["read"], topic: ["ord*"] }, "begin with ord, use --topic ord --prefixed"],
    [{ allow: ["a"], operation: ["read"], topic: ["ord*"], prefixed: true }, "use --topic ord --prefixed"],
    [{ allow: ["a"], operation: ["read"], topic: ["*-log"] }, "*-log is not a valid topic name"],
    [{ deny: ["a"], operation: ["read"], topic: ["t"], host: ["10.0.0.*"] }, "this would deny nobody"],
  ] as const)("%j is not a valid ACL", (words, wrong) => expect(() => rulesOf(words)).toThrow(wrong));

  test("every option either changes the ACLs or is rejected with a reason", async () => {
    const given = fc.record(
      {
        allow: fc.constant(["a"]),
        deny: fc.constant(["d"]),
        operation: fc.constant(["describe"] as const),
        topic: fc.constant(["t"]),
        group: fc.constant(["g"]),
        transactionalId: fc.constant(["x"]),
        host: fc.constant(["10.0.0.1"]),
        cluster: fc.constant(true),
        prefixed: fc.constant(true),
        producer: fc.constant(true),
        consumer: fc.constant(true),
      },
      { requiredKeys: [] },
    );
    const outcome = (read: () => unknown): string => {
      try {
        return JSON.stringify(read());
      } catch (error) {
        expect(error).toBeInstanceOf(UsageError);
        return "refused";
      }
    };
    await fc.assert(
      fc.property(given, (words) => {
        for (const read of [rulesOf, (some: RuleWords) => filtersOf(some, "literal")]) {
          const all = outcome(() => read(words));
          if (all === "refused") continue;
          for (const option of Object.keys(words) as (keyof typeof words)[]) {
            const hasName = [words.topic, words.group, words.transactionalId].some((names) => names !== undefined);
            // the cluster resource has no name to prefix
            if (option === "prefixed" && words.cluster === true && !hasName) continue;
            const { [option]: _, ...others } = words;
            expect(
              outcome(() => read(others)),
              `${option} of ${JSON.stringify(words)}`,
            ).not.toBe(all);
          }
        }
      }),
      { numRuns: 2_000 },
    );
  });

  test("a lone asterisk matches every topic, and a group name may contain an asterisk", () => {
    expect(short({ allow: ["a"], operation: ["read"], topic: ["*"], group: ["g*"] })).toEqual([
      "allow User:a read topic literal * *",
      "allow User:a read group literal g* *",
    ]);
  });

  test("operations are read in any of their spellings", () => {
    expect(operations("read,AlterConfigs,ALTER_CONFIGS,describe-configs, All")).toEqual([
      "read",
      "alter-configs",
      "alter-configs",
      "describe-configs",
      "all",
    ]);
    expect(() => operations("reed")).toThrow("must be one of read, write");
  });

  test("a filter matches everything where an option is left out", () => {
    const open = {
      type: null,
      name: null,
      operation: null,
      permission: null,
      principal: null,
      host: null,
      pattern: null,
    };
    expect(filtersOf({}, "match")).toEqual([open]);
    expect(filtersOf({ principal: ["a"] }, "match")).toEqual([{ ...open, principal: "User:a" }]);
    expect(filtersOf({ topic: ["t"] }, "match")).toEqual([{ ...open, type: "topic", name: "t", pattern: "match" }]);
    expect(filtersOf({ topic: ["t"], prefixed: true }, "literal")).toEqual([
      { ...open, type: "topic", name: "t", pattern: "prefixed" },
    ]);
  });
});

describe("a new password", () => {
  const folder = mkdtempSync(join(tmpdir(), "kontiki-password-"));
  afterAll(() => rmSync(folder, { recursive: true }));
  const inFile = (text: string) => {
    const passwordFile = join(folder, "password");
    writeFileSync(passwordFile, text);
    return newPassword("alice", { passwordFile });
  };

  test.each([
    ["pä ss\n", "pä ss"],
    [" x \r\n", " x "],
    ["x", "x"],
  ])("is read from a file %j", async (text, password) => expect(await inFile(text)).toBe(password));

  test.each([
    ["", "is empty"],
    ["\n", "is empty"],
    ["s3cret\ntwo\n", "has several lines"],
    ["x".repeat(5_000), "exceeds the maximum password length"],
  ])("is rejected from a file %j", async (text, wrong) => {
    await expect(inFile(text)).rejects.toThrow(wrong);
    if (text.length > 1) await expect(inFile(text)).rejects.not.toThrow(text.slice(0, 6));
  });

  test.each([
    [["new", "new"], "new"],
    [["new", "now"], "the two passwords differ"],
    [["new", null], "nothing was changed"],
    [[null], "nothing was changed"],
    [[""], "is empty"],
  ] as const)("must be typed twice, identically and not empty: %j", async (typed, outcome) => {
    const left: (string | null)[] = [...typed];
    const given = typedTwice("alice", () => Promise.resolve(left.shift() ?? null)).catch(
      (error: Error) => error.message,
    );
    expect(await given).toContain(outcome);
    expect(left).toEqual([]);
  });
});
