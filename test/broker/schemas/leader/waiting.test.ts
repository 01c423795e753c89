import { describe, expect, test } from "vitest";
import { REGISTRY_LIMITS } from "../../../../src/broker/schemas/limits.js";
import { never } from "../../../../src/platform/world/halt-guard.js";
import { RegistryStage } from "./stage.js";

const { callTimeoutMs: answerMs, parseMs, waitingCalls } = REGISTRY_LIMITS;
const REGISTER = "POST /subjects/s/versions";

/** @returns a function that resumes the writes */
function holdWrites(stage: RegistryStage): () => void {
  let release = (): void => undefined;
  const held = new Promise<void>((resolve) => (release = resolve));
  stage.beforeWrite = () => held;
  return release;
}

const saying = (code: number, words: string) => ({
  body: { error_code: code, message: expect.stringContaining(words) as unknown },
});

describe("the registry's writes", () => {
  test("that are concurrent assign one id per schema, and are checked against each other", async () => {
    const stage = new RegistryStage();
    const answers = await Promise.all(["a", " a", "b", "a c?"].map((schema) => stage.ask(REGISTER, schema)));
    expect(answers).toMatchObject([{ id: 1, version: 1 }, { id: 1, version: 1 }, 409, { id: 2, version: 2 }]);
  });

  test("block neither reads nor known schemas, and are not seen before they are committed", async () => {
    const stage = new RegistryStage();
    await stage.ask(REGISTER, "a");
    const release = holdWrites(stage);
    const pending = stage.ask(REGISTER, "a b?");
    await stage.advance(1);
    expect(await stage.ask("GET /subjects/s/versions")).toEqual([1]);
    expect(await stage.ask("POST /subjects/s", "a  b?")).toBe(40403);
    expect(await stage.ask(REGISTER, "a  ")).toMatchObject({ id: 1 });
    release();
    expect(await pending).toMatchObject({ id: 2 });
  });

  test("get a response in time, and a write that timed out in the queue is never applied", async () => {
    const stage = new RegistryStage();
    const release = holdWrites(stage);
    const [first, second] = [stage.call(REGISTER, "a"), stage.call(REGISTER, "a b?")];
    await stage.advance(answerMs);
    expect([await first, await second]).toMatchObject([
      saying(50002, "may still take effect"),
      saying(50002, "Nothing was written"),
    ]);
    const third = stage.ask(REGISTER, "a c?");
    release();
    expect(await third).toMatchObject({ id: 2, version: 2 });
  });

  test("are rejected when too many are queued", async () => {
    const stage = new RegistryStage();
    const release = holdWrites(stage);
    const put = () => stage.call("PUT /config", { compatibility: "FULL" });
    const waiting = Array.from({ length: waitingCalls }, put);
    expect(await put()).toMatchObject({ status: 429 });
    release();
    expect(new Set((await Promise.all(waiting)).map(({ status }) => status))).toEqual(new Set([200]));
    expect(await put()).toMatchObject({ status: 200 });
  });

  test("are retried after another writer's record, a limited number of times", async () => {
    const stage = new RegistryStage();
    stage.beforeWrite = () => {
      if (stage.records.length === 0)
        stage.append({ keytype: "SCHEMA", subject: "t", version: 1, magic: 1 }, { id: 1, schema: "z" });
    };
    expect(await stage.ask(REGISTER, "a")).toMatchObject({ id: 2 });
    stage.beforeWrite = () => stage.append({ keytype: "NOOP", magic: 0 }, null);
    expect(await stage.ask(REGISTER, "a b?")).toBe(50001);
  });

  test("do not refer to a version that was deleted while they were parsed", async () => {
    const stage = new RegistryStage();
    await stage.ask("POST /subjects/r/versions", "a");
    stage.beforeJob = () => stage.ask("DELETE /subjects/r");
    expect(await stage.ask(REGISTER, { schema: "@r", references: [{ name: "r", subject: "r", version: 1 }] })).toBe(
      42201,
    );
  });

  test("fail at the end of the leader epoch if they are queued, while an appended write completes", async () => {
    const stage = new RegistryStage();
    const release = holdWrites(stage);
    const [first, second] = [stage.ask(REGISTER, "a"), stage.ask(REGISTER, "a b?")];
    await stage.advance(1);
    stage.leader.close();
    expect([await second, await stage.ask("GET /subjects")]).toEqual([50004, 50004]);
    release();
    expect(await first).toMatchObject({ id: 1 });
    await stage.advance(1);
    expect([stage.records.length, stage.timers, stage.threads.ended]).toEqual([2, 0, 1]);
  });
});

describe("the parser's thread", () => {
  test("exits when it is idle, and a known schema does not start it again", async () => {
    const stage = new RegistryStage();
    await stage.ask(REGISTER, " a ");
    await stage.advance(60_000);
    for (const schema of ["a", " a "])
      for (const line of [REGISTER, "POST /subjects/s"]) expect(await stage.ask(line, schema)).toMatchObject({ id: 1 });
    expect([stage.threads, stage.timers]).toEqual([{ started: 1, ended: 1, jobs: 1 }, 0]);
  });

  test("is terminated on timeout, and the next schema gets a new thread", async () => {
    const stage = new RegistryStage();
    stage.beforeJob = () => (stage.threads.jobs === 1 ? never() : undefined);
    const [slow, next] = [stage.call(REGISTER, "a"), stage.ask(REGISTER, "b")];
    await stage.advance(parseMs);
    expect(await slow).toMatchObject(saying(42201, "parsing it takes more than 10 s"));
    expect(await next).toMatchObject({ id: 1 });
    expect(stage.threads).toMatchObject({ started: 2, ended: 1 });
  });

  test.each([
    ["fault", null, "failed: a fault of the parser"],
    ["deep", null, "nested too deeply"],
    ["a", "ERR_WORKER_OUT_OF_MEMORY", "requires more than 512 MB"],
  ])("fails with %s %s, and the registry continues", async (schema, code, words) => {
    const stage = new RegistryStage();
    if (code !== null) stage.beforeJob = () => Promise.reject(Object.assign(new Error("ended"), { code }));
    expect(await stage.call(REGISTER, schema)).toMatchObject(saying(42201, words));
    stage.beforeJob = () => undefined;
    expect(await stage.ask(REGISTER, "b")).toMatchObject({ id: 1 });
  });
});
