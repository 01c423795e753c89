import { test } from "node:test";
import { startTestCluster } from "kontiki/testing";
import { failsWith } from "../scenarios.cjs";

test("fails", () => failsWith(startTestCluster));
