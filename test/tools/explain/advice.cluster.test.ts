/** The commands that `explain` and `kontiki groups` suggest have the promised effect. */
import { expect, test } from "vitest";
import { explanationText } from "../../../src/tools/explain/format-diagnosis.js";
import { commandIn } from "../../cli/follow-advice.js";
import { expectCauses, Stage } from "./stage.js";

test("a group overtaken by retention is reset to the remaining records, and the retention is raised", async () => {
  const stage = await Stage.with(
    { orders: [[1, 2]] },
    { "retention.ms": "5000" },
    { "log.retention.check.interval.ms": "1000" },
  );
  await stage.write("orders", 100);
  await stage.commit("orders", 40);
  await stage.sim.sleep(10_000);
  const why = explanationText(await stage.group());
  await stage.follow(commandIn(why, "topics alter").replace("MILLISECONDS", "600000"));
  const described = await stage.follow("kontiki groups describe billing");
  const dry = await stage.follow(`${commandIn(described.text, "groups reset")} --dry-run`);
  expect(dry.text).toMatch(/ 40 +100\b/);
  await stage.follow(`${commandIn(why, "groups reset")} --yes --json`); // --yes answers the confirmation prompt
  await stage.write("orders", 1);
  await stage.sim.sleep(10_000);
  expectCauses(await stage.group(), "no-members");
});

test("an unused group is shown before it is deleted, and unknown names lead to the list commands", async () => {
  const stage = await Stage.with({ orders: [[1]] });
  await stage.write("orders", 10);
  const absent = await stage.group().then(String, String);
  expect((await stage.follow(commandIn(absent, "groups list"))).text).toBe("no groups");
  const unknown = await stage.partition("nothing").then(String, String);
  expect((await stage.follow(commandIn(unknown, "topics list"))).text).toContain("orders");
  await stage.commit("orders", 4);
  const inUse = explanationText(await stage.group());
  expect((await stage.follow(commandIn(inUse, "groups describe"))).text).toMatch(/orders +0 +4 +10 +6/);
  const missing = await stage.follow("kontiki groups reset billing --to 0 --topic orders:7");
  expect((await stage.follow(commandIn(missing.text, "topics describe"))).text).toMatch(/^PARTITION .*\n +0 .*$/m);
  for (const member of await stage.members("orders", { a: 0 })) member.state = "dead";
  await stage.sim.sleep(60_000);
  const unused = explanationText(await stage.group());
  expect((await stage.follow(commandIn(unused, "groups delete"))).text).toContain("1 group would be deleted");
});

test("the last-resort command gives a leader to a partition whose only broker is lost", async () => {
  const stage = await Stage.with({ alone: [[3]] });
  await stage.write("alone", 10);
  stage.down(3);
  await stage.sim.sleep(5_000);
  const why = explanationText(await stage.partition("alone"));
  await stage.follow(commandIn(why, "brokers unregister"));
  const dryRun = commandIn(why, "topics give-up");
  expect((await stage.follow(dryRun)).text).toContain("alone");
  await stage.follow(dryRun.replace("--dry-run", "--yes"));
  await stage.sim.sleep(2_000);
  expect(await stage.write("alone", 1)).toBe("NONE");
});
