import { expect, test } from "vitest";
import { sizeText } from "../../../src/platform/format/sizes.js";

test("amounts of data as people read them", () =>
  expect([0, 1_023, 1_024, 52_428_800, 1_610_612_736, 163_840].map(sizeText)).toEqual([
    "0 bytes",
    "1023 bytes",
    "1 KiB",
    "50 MiB",
    "1.5 GiB",
    "160 KiB",
  ]));
