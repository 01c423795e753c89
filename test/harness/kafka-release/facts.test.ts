import { describe, expect, test } from "vitest";

interface Facts {
  differences(file: string, before?: Buffer, after?: Buffer): readonly { kind: string; path: string }[];
}

const MODULE = "./facts.mjs"; // has no type declarations

async function compare(file: string, before: string | null, after: string | null): Promise<string[]> {
  const facts = (await import(MODULE)) as Facts;
  const [old, fresh] = [before, after].map((text) => (text === null ? undefined : Buffer.from(text)));
  return facts.differences(file, old, fresh).map(({ kind, path }) => `${kind} ${path}`.trim());
}

describe("comparing two recordings", () => {
  test("ignores the JSON layout and the order of keys and lines", async () => {
    expect(await compare("a.json", '{"a":1,"b":2}', '{ "b": 2, "a": 1 }')).toEqual([]);
    expect(await compare("a.ndjson", '{"name":"a"}\n{"name":"b"}\n', '{"name":"b"}\n{"name":"a"}\n')).toEqual([]);
  });

  test("reports reordered fields of a message definition", async () => {
    const [a, b] = ['{"name":"A"}', '{"name":"B"}'];
    expect(await compare("a.json", `{"fields":[${a},${b}]}`, `{"fields":[${b},${a}]}`)).toEqual(["changed /fields"]);
  });

  test("reports an inserted line once", async () => {
    expect(await compare("a.ndjson", '{"name":"b"}\n', '{"name":"a"}\n{"name":"b"}\n')).toEqual(["added /a"]);
  });

  test("distinguishes 64-bit integers that round to the same double", async () => {
    expect(await compare("a.json", '{"a":9223372036854775807}', '{"a":9223372036854775806}')).toEqual(["changed /a"]);
  });

  test("reports added, removed and changed binary files", async () => {
    expect(await compare("a.log", null, "x")).toEqual(["added"]);
    expect(await compare("a.log", "x", null)).toEqual(["removed"]);
    expect(await compare("a.log", "x", "y")).toEqual(["changed"]);
  });
});
