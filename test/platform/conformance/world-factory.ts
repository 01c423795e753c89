/**
 * What an implementation of the World provides to a conformance suite. The Node implementation is
 * test/platform/host/world-factory.ts.
 */
import { expect } from "vitest";
import type { World } from "../../../src/platform/world/world.js";

export interface WorldFactory {
  /** A new World. Worlds with the same `disk` name share their files, as a node and its next incarnation do. */
  world(options?: { readonly disk?: string }): Promise<World>;
  /** Runs until `work` settles. A simulator advances its time here. */
  run<T>(work: () => Promise<T>): Promise<T>;
  /** Halts every World and removes every file. */
  end(): Promise<void>;
}

export type MakeWorldFactory = () => Promise<WorldFactory>;

/** Runs `work` with a fresh implementation, and cleans up afterwards. */
export async function within(make: MakeWorldFactory, work: (worlds: WorldFactory) => Promise<void>): Promise<void> {
  const worlds = await make();
  try {
    await worlds.run(() => work(worlds));
  } finally {
    await worlds.end();
  }
}

/** A promise that a callback resolves from outside. */
export function later<T = void>(): { readonly promise: Promise<T>; readonly resolve: (value: T) => void } {
  let resolve: (value: T) => void = () => undefined;
  const promise = new Promise<T>((settle) => (resolve = settle));
  return { promise, resolve };
}

/** Polls a condition on the World's clock, with a timeout. */
export async function until(world: World, holds: () => boolean): Promise<void> {
  for (let i = 0; i < 5000 && !holds(); i++) await world.clock.sleep(1);
  expect(holds()).toBe(true);
}

/** Asserts that none of the promises settles while another World keeps running for a while. */
export async function expectNeverSettled(living: World, promises: readonly Promise<unknown>[]): Promise<void> {
  let settled = 0;
  for (const promise of promises)
    promise.then(
      () => settled++,
      () => settled++,
    );
  await living.clock.sleep(40);
  expect(settled).toBe(0);
}

/** Returns the reason of a rejected promise. */
export async function faultOf(promise: Promise<unknown>): Promise<unknown> {
  return promise.then(
    () => "no fault",
    (error: unknown) => error,
  );
}
