/** A proxy that overrides some members of an object. The other members still operate on the original object. */
import { expect, test } from "vitest";
import { override } from "../../../src/platform/base/method-override-proxy.js";

class Counter {
  #count = 0;
  readonly step = 2;
  get count(): number {
    return this.#count;
  }
  add(): void {
    this.#count += this.step;
  }
  describe(): string {
    return `at ${this.count}`;
  }
}

test("overridden members are replaced, and the other methods and getters can access private fields", () => {
  const counter = new Counter();
  const loud = override(counter, { describe: () => `AT ${counter.count}` });
  const { add } = loud;
  add();
  loud.add();
  expect([loud.count, loud.describe(), counter.describe()]).toEqual([4, "AT 4", "at 4"]);
});
