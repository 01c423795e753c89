import { expect, test } from "vitest";
import { ReplicaChangeNotifier } from "../../../src/broker/replication/replica-change-notifier.js";
import type { Replica } from "../../../src/broker/replication/replica.js";

const replica = (key: string) => ({ key }) as Replica; // the signal reads only the key

/** Records the order in which listeners are called. */
function listening(): {
  readonly signal: ReplicaChangeNotifier;
  readonly called: string[];
  hear(name: string): () => void;
} {
  const called: string[] = [];
  return { signal: new ReplicaChangeNotifier(), called, hear: (name) => () => void called.push(name) };
}

test("partition listeners are called before global listeners, each in subscription order", () => {
  const { signal, called, hear } = listening();
  signal.onAny(hear("purgatory"));
  signal.on("t/0", hear("session"));
  signal.onAny(hear("checkpoint"));
  signal.on("t/0", hear("fetcher"));
  signal.on("t/1", hear("another partition"));
  signal.emit(replica("t/0"));
  expect(called).toEqual(["session", "fetcher", "purgatory", "checkpoint"]);
});

test("a partition's listener is still notified after the replica is removed and reopened", () => {
  const { signal, called, hear } = listening();
  signal.on("t/0", hear("session"));
  signal.emit(replica("t/0"));
  signal.emit(replica("t/0"));
  expect(called).toEqual(["session", "session"]);
});

test("a listener may unsubscribe itself and others while it is called, and no remaining listener is skipped", () => {
  const { signal, called, hear } = listening();
  const stop: (() => void)[] = [];
  signal.on("t/0", hear("first"));
  stop.push(
    signal.on("t/0", () => {
      called.push("leaves, and takes one with it");
      for (const each of stop) each();
    }),
  );
  stop.push(signal.on("t/0", hear("taken along")));
  signal.on("t/0", hear("last"));
  signal.emit(replica("t/0"));
  signal.emit(replica("t/0"));
  expect(called).toEqual(["first", "leaves, and takes one with it", "last", "first", "last"]);
});

test("unsubscribing twice removes no other listener, even if the first call removed the last listener", () => {
  const { signal, called, hear } = listening();
  const stop = signal.on("t/0", hear("gone"));
  stop();
  signal.on("t/0", hear("next"));
  stop();
  signal.emit(replica("t/0"));
  expect(called).toEqual(["next"]);
});
