import { test } from "vitest";
import { expectGuaranteesUnderFaults } from "./short-run.js";

test.each([
  ["2", "raft"],
  ["3", "zookeeper"],
] as const)("seed %s on %s keeps every guarantee under faults", expectGuaranteesUnderFaults);
