import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer } from "node:net";
import { networkInterfaces } from "node:os";
import { expect, test } from "vitest";
import { freePorts, isPortFree } from "../../../src/platform/host/network/free-ports.js";

const IPV6 = Object.values(networkInterfaces()).some((one) => one?.some(({ address }) => address === "::1") === true);

test.each(["127.0.0.1", ...(IPV6 ? ["::1"] : [])])(
  "a localhost port is free only if it is free at both addresses: in use at %s",
  async (address) => {
    const [port = 0] = await freePorts(1);
    expect(await isPortFree("localhost", port)).toBe(true);
    const taken = createServer();
    await new Promise<void>((resolve) => taken.listen(port, address, resolve));
    try {
      expect([await isPortFree("localhost", port), await isPortFree("127.0.0.1", port)]).toEqual([
        false,
        address !== "127.0.0.1",
      ]);
    } finally {
      taken.close();
    }
  },
);

test("two callers get different ports from this worker's block, even before either binds them", async () => {
  const [first = 0, end = 0] = String(process.env["TEST_KONTIKI_PORTS"]).split("-").map(Number);
  const ports = [...(await freePorts(100)), ...(await freePorts(100))];
  expect(new Set(ports).size).toBe(200);
  expect(ports.filter((port) => !(port >= first && port < end))).toEqual([]);

  const rival = createSocket("udp4");
  await expect(once(rival.bind(first, "127.0.0.1"), "listening")).rejects.toMatchObject({ code: "EADDRINUSE" });
  rival.close();
});
