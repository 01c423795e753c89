import { startCluster } from "kontiki";
import { startTestCluster } from "kontiki/testing";
import { test } from "vitest";
import { failsWith } from "../scenarios.cjs";

test("fails", () => failsWith(startCluster, startTestCluster));
