import { test } from "node:test";
import { startCluster } from "kontiki";
import { startTestCluster } from "kontiki/testing";
import { withFakeTimers, withRealTimers } from "../scenarios.cjs";

const kontiki = { startCluster, startTestCluster };

for (const [name, scenario] of Object.entries(withRealTimers(kontiki))) test(name, scenario);

for (const [name, scenario] of Object.entries(withFakeTimers(kontiki)))
  test(name, ({ mock }) => {
    mock.timers.enable();
    return scenario();
  });
