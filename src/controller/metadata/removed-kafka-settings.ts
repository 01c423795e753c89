/** Settings of topics and brokers that Kafka 3 has and Kafka 4 does not. Dumps of older clusters are full of them. */

const NO_SUCCESSOR = "remove it";

const DROPPED: ReadonlyMap<string, string> = new Map([
  ...["", "log."].flatMap((log): [string, string][] => [
    [`${log}message.format.version`, "remove it, all records are written in format 2"],
    [`${log}message.downconversion.enable`, "remove it, records are never converted for old clients"],
    [
      `${log}message.timestamp.difference.max.ms`,
      `use ${log}message.timestamp.before.max.ms and ${log}message.timestamp.after.max.ms`,
    ],
  ]),
  ["inter.broker.protocol.version", NO_SUCCESSOR],
  ["offsets.commit.required.acks", NO_SUCCESSOR],
  ["control.plane.listener.name", NO_SUCCESSOR],
  ["broker.id.generation.enable", NO_SUCCESSOR],
  ["reserved.broker.max.id", NO_SUCCESSOR],
  ["controlled.shutdown.max.retries", NO_SUCCESSOR],
  ["controlled.shutdown.retry.backoff.ms", NO_SUCCESSOR],
  ["auto.include.jmx.reporter", NO_SUCCESSOR],
]);

/** Returns the error text to append to a removed setting's name, or null for any other name. */
export function droppedText(name: string): string | null {
  const advice = DROPPED.get(name);
  return advice === undefined ? null : `Kafka 4 dropped this setting: ${advice}`;
}
