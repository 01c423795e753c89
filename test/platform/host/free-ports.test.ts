import { createServer } from "node:net";
import { networkInterfaces } from "node:os";
import { expect, test } from "vitest";
import { freePorts, isPortFree } from "../../../src/platform/host/network/free-ports.js";

const IPV6 = Object.values(networkInterfaces()).some((one) => one?.some(({ address }) => address === "::1") === true);

test.each(["127.0.0.1", ...(IPV6 ? ["::1"] : [])])(
  "a port of localhost is free only if it is free at both addresses: taken at %s",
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
