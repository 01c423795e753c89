import { startCluster } from "kontiki";
import { startTestCluster } from "kontiki/testing";
import { withRealTimers } from "../scenarios.cjs";

for (const [name, scenario] of Object.entries(withRealTimers({ startCluster, startTestCluster })))
  Deno.test(name, scenario);
