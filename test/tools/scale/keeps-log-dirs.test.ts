import { afterEach, expect, test, vi } from "vitest";
import { runScale } from "../../../src/cli/command-runners/scale.js";
import { scale, type ScaleOptions } from "../../../src/tools/scale/scale.js";

vi.mock("../../../src/node/load-settings.js", () => ({ checkSettings: vi.fn() }));
vi.mock(import("../../../src/tools/scale/scale.js"), async (original) => ({ ...(await original()), scale: vi.fn() }));
vi.mock("../../../src/cli/run-cluster-command.js", () => ({
  runUnconnected: (_: unknown, work: () => unknown) => work(),
}));
afterEach(() => vi.unstubAllEnvs());

const pool = (roles: string, directories = "/a,/b") => `process.roles=${roles}\nlog.dirs=${directories}\n`;
const [COMBINED, CONTROLLER, BROKER] = [pool("broker,controller"), pool("controller"), pool("broker")];

test.each([
  ["changes no directory", [CONTROLLER, BROKER], [CONTROLLER, BROKER], true],
  ["adds a volume and a pool", [COMBINED], [pool("broker,controller", "/a,/b,/c"), BROKER], true],
  ["removes a volume", [CONTROLLER, BROKER], [CONTROLLER, pool("broker", "/a")], false],
  ["separates the controllers", [COMBINED], [CONTROLLER, BROKER], false],
  ["removes a pool", [COMBINED, BROKER], [COMBINED], false],
])(
  "a Helm upgrade that %s may treat closed connections as an outage only if it drops no disk",
  async (_, current, settings, counts) => {
    vi.stubEnv("KONTIKI_CURRENT_CONTROLLER_SETTINGS", current[0]);
    vi.stubEnv("KONTIKI_CURRENT_BROKER_SETTINGS", current[1]);
    const pods: ScaleOptions["pods"] = { brokers: [], removed: [] };
    await runScale({ bootstrap: "127.0.0.1:1", before: true, settings }, { pods } as ScaleOptions);
    expect(vi.mocked(scale).mock.lastCall?.[4].pods).toBe(counts ? pods : undefined);
  },
);
