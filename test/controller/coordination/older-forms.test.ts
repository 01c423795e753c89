/**
 * Below feature level 3, nodes write and send only the formats that older builds understand. A node of this build
 * interprets them identically.
 */
import { Packr } from "msgpackr";
import { expect, test } from "vitest";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import type { AdminCommand } from "../../../src/controller/coordination/admin-command-types.js";
import { decideAdmin } from "../../../src/controller/coordination/decide/dispatch-admin-command.js";
import { fromOlder, toOlder } from "../../../src/controller/coordination/legacy-admin-commands.js";
import type { Decision } from "../../../src/controller/coordination/decide/context.js";
import { FEATURE_LEVEL, encodeBatch, type MetadataRecord } from "../../../src/controller/metadata/records.js";
import { snapshotBlocks } from "../../../src/controller/metadata/snapshot.js";
import { Model } from "./model.js";

const COMMANDS: readonly AdminCommand[] = [
  { kind: "unregister-broker", broker: nodeId(2) },
  {
    kind: "alter-security",
    alterations: [{ type: "acl", name: "topic/literal/a", changes: [{ name: "allow read * User:a", value: "" }] }],
  },
  { kind: "raise-feature-level", level: 2 },
];
/** The record and command kinds that the first release can read. */
const FIRST_RECORDS = ["feature-level", "broker-registered", "broker-changed", "config-changed"];
const FIRST_COMMANDS = ["reassign-partitions", "incremental-alter-configs"];

test.each(COMMANDS)(
  "$kind is sent in a form that older controllers know, and decodes to the same command",
  (command) => {
    for (const level of [1, 2]) {
      const sent = toOlder(command, level);
      expect(FIRST_COMMANDS).toContain(sent.kind);
      expect(fromOlder(sent)).toEqual(command);
    }
    expect(toOlder(command, FEATURE_LEVEL)).toBe(command);
    expect(fromOlder(command)).toEqual(command);
  },
);

test.each([1, 2, FEATURE_LEVEL])(
  "level %i uses only record types that all its builds can read, and yields the same image",
  (level) => {
    const wire: string[] = [];
    const images = [level, FEATURE_LEVEL].map((at) => {
      const model = new Model({}, at);
      model.up(1, 2);
      for (const command of COMMANDS.slice(0, 2)) {
        const { records }: Decision<unknown> = decideAdmin(model.image, command, model.context);
        if (at === level) wire.push(...kindsIn(encodeBatch(records, model.image)));
        model.commit(records);
      }
      return model.image.with({ featureLevel: FEATURE_LEVEL });
    });
    if (level < FEATURE_LEVEL) for (const kind of wire) expect(FIRST_RECORDS).toContain(kind);
    else expect(wire).toEqual(expect.arrayContaining(["broker-unregistered", "security-changed"]));
    const [older, newer] = images.map((image) => Buffer.concat([...snapshotBlocks(image)]).toString("hex"));
    expect(older).toBe(newer);
  },
);

function kindsIn(bytes: Uint8Array): MetadataRecord["kind"][] {
  const records = new Packr({ useRecords: false }).unpack(bytes) as readonly (readonly [MetadataRecord["kind"]])[];
  return records.map(([kind]) => kind);
}
