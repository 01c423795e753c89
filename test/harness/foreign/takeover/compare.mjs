/** What was read and what lay on the disks, before and after. */
import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

/** A file of Reading.java. @returns values by names, by section */
export function parseReading(file) {
  const sections = new Map();
  for (const line of readFileSync(file, "utf8").split("\n").slice(0, -1)) {
    const [section, name, value] = line.split("\t");
    if (!sections.has(section)) sections.set(section, new Map());
    if (sections.get(section).has(name)) throw new Error(`read twice: ${line}`);
    sections.get(section).set(name, value);
  }
  return sections;
}

/** @param mayGrow whether `after` may have more */
export function differences(before = new Map(), after = new Map(), { mayGrow = false } = {}) {
  const names = new Set([...before.keys(), ...(mayGrow ? [] : after.keys())]);
  return [...names]
    .filter((name) => before.get(name) !== after.get(name))
    .map((name) => `${name}: <${before.get(name) ?? "none"}> became <${after.get(name) ?? "none"}>`);
}

/** What Kontiki has to show for what Kafka showed. All that differs by design is here, with its value. */
export function expectedOnKontiki(before, { version, zooKeeper, brokers = 1, settings: given }) {
  const expected = structuredClone(before);
  const [settings, users] = [expected.get("settings"), expected.get("users")];
  if (parseFloat(version) < 4) {
    // Kafka 4 has another default, so the old one becomes a setting of the cluster.
    settings.set(" log.message.timestamp.after.max.ms", "9223372036854775807 set");
    // As in Kafka 4, the value of the nodes' files is stored for the cluster.
    settings.set(" min.insync.replicas", `${Math.min(2, brokers)} set`);
  }
  // Before 3.4 producers were remembered for a week. ZooKeeper does not tell the version, unless the settings do.
  if (parseFloat(zooKeeper ? given?.["inter.broker.protocol.version"] : version) < 3.4)
    settings.set(" producer.id.expiration.ms", "604800000 set");
  // Older versions describe a user by the encoded name of its znode, with which nobody can log in.
  if (users !== undefined) expected.set("users", new Map([...users].map(([name, value]) => [decodeURIComponent(name), value]))); // prettier-ignore
  return expected;
}

/** All has to be equal, but the topics under load have grown. */
export function readingDifferences(before, after) {
  return [...new Set([...before.keys(), ...after.keys()])].flatMap((section) =>
    differences(before.get(section), after.get(section), { mayGrow: section.startsWith("load ") }).map(
      (difference) => `${section}: ${difference}`,
    ),
  );
}

/** Of each file and folder below these, by path. */
export function checksums(folders) {
  const entries = folders.flatMap((folder) => readdirSync(folder, { recursive: true, withFileTypes: true }));
  return new Map(
    entries.map((entry) => {
      const path = join(entry.parentPath, entry.name);
      return [path, entry.isFile() ? createHash("sha256").update(readFileSync(path)).digest("hex") : "a folder"];
    }),
  );
}
