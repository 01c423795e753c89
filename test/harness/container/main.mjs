/** `main.mjs WORK PART...`, in the namespaces of run.sh. */
import { appendFileSync } from "node:fs";
import { BUILD, SINGLE_NODE, THREE_NODES } from "./checks.mjs";
import { loadBaseImages, loadReleaseImage } from "./images.mjs";
import { sh, startPodman, withUplink } from "./podman.mjs";

const [work, ...chosen] = process.argv.slice(2);
const PARTS = {
  release: { make: () => loadReleaseImage(work), checks: { ...SINGLE_NODE, ...THREE_NODES } },
  dockerfile: { make: () => loadBaseImages(work).then(() => withUplink(() => sh(BUILD))), checks: SINGLE_NODE },
};
let [passed, failed] = [0, 0];

async function check(name, body) {
  const began = performance.now();
  try {
    await body();
    console.log(`ok: ${name} (${Math.round((performance.now() - began) / 1000)} s)`);
    passed++;
    return true;
  } catch (error) {
    console.log(`FAILED: ${name}: ${error.stack}`);
    console.log(await sh("docker ps -a; for id in $(docker ps -aq); do docker logs --tail 40 $id 2>&1; done"));
    failed++;
    return false;
  } finally {
    await sh("podman rm --all --force --time 0; podman volume rm --all");
  }
}

await startPodman(work);
console.log(await sh("podman --version"));
for (const part of chosen) {
  const { make, checks } = PARTS[part];
  if (await check(`${part}: the image is built`, make))
    for (const [name, body] of Object.entries(checks)) await check(`${part}: ${name}`, body);
  await sh("podman rmi --all --force");
}
console.log(`image: ${passed} checks passed, ${failed} failed`);
if (process.env.KONTIKI_CI_COUNTS) appendFileSync(process.env.KONTIKI_CI_COUNTS, `${passed} ${failed} 0\n`);
process.exit(failed === 0 ? 0 : 1);
