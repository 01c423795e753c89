/** Builds the images of the scenarios without Docker, and loads them into the cluster. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { builtClone } from "../harness/released/build.mjs";
import { buildImage } from "./lab/image.mjs";
import { ROOT, run } from "./processes.mjs";
import { loadArchive, NAMESPACE } from "./target.mjs";

const REPOSITORY = "localhost/kontiki";
/** The chart's `image` values. Each run has its own tag, and --image replaces all three. */
export const IMAGE = { repository: REPOSITORY, tag: NAMESPACE, pullPolicy: "Never" };
export const imageName = () => `${IMAGE.repository}:${IMAGE.tag}`;

/** Loads an image with this machine's Node. @param prepare takes a temporary directory, and returns the contents */
export async function loadImage(name, prepare) {
  const directory = mkdtempSync(join(tmpdir(), "kontiki-image-"));
  try {
    const contents = await prepare(directory);
    const archive = join(directory, "image.tar");
    buildImage(archive, { ...contents, name, programs: { "/usr/bin/node": process.execPath, ...contents.programs } });
    await loadArchive(archive);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** The image has the same /app as deploy/Dockerfile. @param root a built checkout */
export const loadKontiki = (root = ROOT, tag = IMAGE.tag) =>
  loadImage(`${REPOSITORY}:${tag}`, async (directory) => {
    await run("node", [`${root}/deploy/image.mjs`, `${directory}/app`], { forMs: 120_000 });
    return {
      files: { "/app": `${directory}/app`, "/test/slow-recovery.cjs": `${import.meta.dirname}/slow-recovery.cjs` },
      entrypoint: ["/app/kontiki"],
      env: ["NODE_OPTIONS=--require=/test/slow-recovery.cjs"],
      user: "10001:10001",
    };
  });

/** The only release whose nodes must run next to this build. */
export const NEWEST_RELEASE = "345451ae0";

/** Loads the image of the newest release, tagged with its commit. @returns the chart of the release `chartCommit` */
export async function loadReleased(chartCommit = NEWEST_RELEASE) {
  await loadKontiki(builtClone(NEWEST_RELEASE), NEWEST_RELEASE);
  return `${builtClone(chartCommit)}/deploy/chart`;
}
