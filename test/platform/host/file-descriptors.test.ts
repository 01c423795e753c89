/** Running out of file descriptors is not a disk failure. */
import { describe, expect, test } from "vitest";
import { diskFault } from "../../../src/platform/host/disk/file-error-mapping.js";
import { FileDescriptorBudget, openFilesShare } from "../../../src/platform/host/disk/file-descriptor-budget.js";
import { HostLifetime } from "../../../src/platform/host/process/host-lifetime.js";

const failure = (code: string) => Object.assign(new Error(`${code}: it cannot be`), { code });

/** An operation that succeeds only after files have been closed `closings` times. */
function crowdedUntil(closings: number) {
  const life = new HostLifetime(() => undefined);
  const room = new FileDescriptorBudget(life);
  let closed = 0;
  room.onCrowded(() => closed++);
  const act = () => {
    if (closed < closings) throw failure("EMFILE");
    return `after ${closed}`;
  };
  return { life, room, act };
}

describe("a file that cannot be opened because too many files are open", () => {
  test("is opened when others were closed", async () => {
    const once = crowdedUntil(1);
    expect(once.room.now(once.act)).toBe("after 1");
    const thrice = crowdedUntil(3);
    expect(await thrice.room.soon(async () => thrice.act())).toBe("after 3");
    for (const { life } of [once, thrice]) life.halt("done");
  });

  test("shares one eviction with other waiters: half of the open files are closed once, not per waiter", async () => {
    const { life, room, act } = crowdedUntil(1);
    expect(new Set(await Promise.all(Array.from({ length: 32 }, () => room.soon(async () => act()))))).toEqual(
      new Set(["after 1"]),
    );
    life.halt("done");
  });

  test("fails immediately in a synchronous call, and is never opened for a halted node", async () => {
    const { life, room, act } = crowdedUntil(2);
    expect(() => room.now(act)).toThrow("EMFILE");
    const later = room.soon(async () => {
      throw failure("ENFILE");
    });
    life.halt("done");
    await expect(later).rejects.toThrow("halted");
  });

  test("is not reported as a failed disk, and the error says how to raise the limit", () => {
    for (const code of ["EMFILE", "ENFILE"])
      expect(diskFault(failure(code), "a")).toMatchObject({
        code: "crowded",
        message: expect.stringMatching(/ulimit -n.*LimitNOFILE.*Kubernetes/) as string,
      });
    expect(diskFault(failure("EIO"), "a").code).toBe("failed");
  });
});

test("other errors are not retried", () => {
  const { life, room } = crowdedUntil(0);
  let tries = 0;
  expect(() =>
    room.now(() => {
      tries++;
      throw failure("EIO");
    }),
  ).toThrow("EIO");
  expect(tries).toBe(1);
  life.halt("done");
});

test("logs may use half of the process's open file limit", () =>
  expect([openFilesShare(1_024), openFilesShare(1), openFilesShare(null)]).toEqual([512, 1, Infinity]));
