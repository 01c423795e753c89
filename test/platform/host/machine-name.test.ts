import { lookup, lookupService } from "node:dns/promises";
import { hostname } from "node:os";
import { afterEach, expect, test, vi } from "vitest";
import { machineName } from "../../../src/platform/host/process/canonical-hostname.js";

vi.mock("node:dns/promises", () => ({ lookup: vi.fn(), lookupService: vi.fn() }));
vi.mock("../../../src/platform/host/real-timers.js", () => import("./fakeable-timers.js"));
afterEach(() => vi.useRealTimers());

const named = (name: string) => {
  vi.mocked(lookup).mockResolvedValue({ address: "10.0.0.7", family: 4 } as never); // one of its overloads
  vi.mocked(lookupService).mockResolvedValue({ hostname: name, service: "0" });
};

test("the name that name servers give it", async () => {
  named("kafka-0.example.com");
  expect(await machineName()).toBe("kafka-0.example.com");
});

test.each(["localhost", "localhost.localdomain", "localhost6.localdomain6", "ip6-localhost", "10.0.0.7", "::1"])(
  "%s says nothing to others: what the machine calls itself",
  async (name) => {
    named(name);
    expect(await machineName()).toBe(hostname());
  },
);

test("what the machine calls itself where no name server knows it, or none answers", async () => {
  vi.mocked(lookup).mockRejectedValueOnce(new Error("ENOTFOUND"));
  expect(await machineName()).toBe(hostname());
  vi.useFakeTimers();
  vi.mocked(lookup).mockReturnValueOnce(new Promise(() => undefined));
  const name = machineName();
  await vi.advanceTimersByTimeAsync(2_000);
  expect(await name).toBe(hostname());
});
