import { lookup, lookupService } from "node:dns/promises";
import { hostname } from "node:os";
import { afterEach, expect, test, vi } from "vitest";
import { machineName } from "../../../src/platform/host/process/canonical-hostname.js";

vi.mock("node:dns/promises", () => ({ lookup: vi.fn(), lookupService: vi.fn() }));
vi.mock("../../../src/platform/host/real-timers.js", () => import("./fakeable-timers.js"));
afterEach(() => vi.useRealTimers());

const named = (name: string) => {
  // The mock implements only one of lookup's overloads.
  vi.mocked(lookup).mockResolvedValue({ address: "10.0.0.7", family: 4 } as never);
  vi.mocked(lookupService).mockResolvedValue({ hostname: name, service: "0" });
};

test("the machine name is the name that DNS returns", async () => {
  named("kafka-0.example.com");
  expect(await machineName()).toBe("kafka-0.example.com");
});

test.each(["localhost", "localhost.localdomain", "localhost6.localdomain6", "ip6-localhost", "10.0.0.7", "::1"])(
  "%s is meaningless to other hosts, so the local host name is used",
  async (name) => {
    named(name);
    expect(await machineName()).toBe(hostname());
  },
);

test("the local host name is used if DNS does not know it or does not respond", async () => {
  vi.mocked(lookup).mockRejectedValueOnce(new Error("ENOTFOUND"));
  expect(await machineName()).toBe(hostname());
  vi.useFakeTimers();
  vi.mocked(lookup).mockReturnValueOnce(new Promise(() => undefined));
  const name = machineName();
  await vi.advanceTimersByTimeAsync(2_000);
  expect(await name).toBe(hostname());
});
