/** Plays steps on one cluster. An answer is a flat object without ids, names and messages, so that those of two clusters can be equal. */
import { GroupSteps } from "./play-group.mjs";
import { RecordSteps } from "./play-records.mjs";
import { playState } from "./play-state.mjs";
import { Scene } from "./scene.mjs";

/** Runs `body` with a function that plays one step, in a group and on topics of its own. */
export async function withPlayer(address, options, body) {
  const scene = await Scene.on(address, options);
  const records = new RecordSteps(scene);
  const group = new GroupSteps(scene, (who) => records.member(who).id);
  const play = async (step, expected) => {
    if (step.op === "state") return playState(scene, step);
    const part = [records, group, scene].find((one) => typeof one[step.op] === "function");
    return (await part[step.op](step, expected)) ?? {};
  };
  try {
    return await body(play);
  } finally {
    await group.clear().catch(() => {}); // whatever broke these has been reported by a step
    await scene.clear().catch(() => {});
  }
}
