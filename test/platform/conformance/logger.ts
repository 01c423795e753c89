import { describe, expect, test } from "vitest";
import { Halted } from "../../../src/platform/world/halt-guard.js";
import { type WorldFactory } from "./world-factory.js";

/** @param lines returns what the implementation's loggers have written, one object per line, in order */
export function describeLogger(
  name: string,
  make: () => Promise<{ readonly worlds: WorldFactory; lines(): readonly { readonly [field: string]: unknown }[] }>,
): void {
  describe(`Logger: ${name}`, () => {
    test("a line has its level, message and fields, and the fields of its parent loggers", async () => {
      const { worlds, lines } = await make();
      try {
        const { logger } = await worlds.world();
        const inner = logger.with({ partition: "a-0" }).with({ epoch: 3 });
        logger.debug({}, "one");
        inner.info({ isr: [1, 2] }, "two");
        inner.warn({ epoch: 4 }, "three");
        logger.error({ big: 2n ** 60n }, "four");
        expect(
          lines().map(({ level, msg, partition, epoch, isr, big }) => ({ level, msg, partition, epoch, isr, big })),
        ).toEqual([
          { level: "debug", msg: "one" },
          { level: "info", msg: "two", partition: "a-0", epoch: 3, isr: [1, 2] },
          { level: "warn", msg: "three", partition: "a-0", epoch: 4 },
          { level: "error", msg: "four", big: "1152921504606846976" },
        ]);
      } finally {
        await worlds.end();
      }
    });

    test("an error is written with its properties and its cause", async () => {
      const { worlds, lines } = await make();
      try {
        const { logger } = await worlds.world();
        const cause = Object.assign(new Error("no space"), { code: "ENOSPC" });
        logger.error({ cause: new Error("append failed", { cause }) }, "stopping");
        expect(lines()[0]).toMatchObject({
          cause: { name: "Error", message: "append failed", cause: { message: "no space", code: "ENOSPC" } },
        });
      } finally {
        await worlds.end();
      }
    });

    test("a halted World logs nothing more", async () => {
      const { worlds, lines } = await make();
      try {
        const { logger, halt } = await worlds.world();
        const inner = logger.with({});
        halt("test");
        const count = lines().length;
        for (const act of [() => logger.info({}, "x"), () => inner.error({}, "x"), () => logger.with({})])
          expect(act).toThrow(Halted);
        expect(lines().length).toBe(count);
      } finally {
        await worlds.end();
      }
    });
  });
}
