/** Values as people write them in a file, where YAML makes numbers of what was meant as text, and the other way round. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { apiServer } from "./api.mjs";
import { podOf } from "./restricted.mjs";
import { helm, MAJORS } from "./tools.mjs";
import { againstTypes } from "./types.mjs";

const DIGEST = `sha256:${"0a".repeat(32)}`;

/** What stands in the file, and the image of every pod. */
const IMAGES = [
  ["{tag: 7}", "kontiki:7"],
  ["{tag: 0}", "kontiki:0"],
  ["{tag: 1234567}", "kontiki:1234567"],
  ["{tag: 20261223}", "kontiki:20261223"],
  ['{tag: "1.0"}', "kontiki:1.0"],
  ["{repository: https://reg.io/shop/kontiki}", "reg.io/shop/kontiki:0.7.0"],
  ["{repository: reg.io:5000/kontiki, tag: 2}", "reg.io:5000/kontiki:2"],
  [`{repository: kontiki:0.7.0, digest: "${DIGEST}"}`, `kontiki:0.7.0@${DIGEST}`],
  ["{}\nglobal: {imageRegistry: https://mirror.io/}", "mirror.io/kontiki:0.7.0"],
];

/** Settings, and how a node has to find them. */
const SETTINGS = [
  ["log.retention.bytes: 10737418240", "10737418240"],
  ["log.flush.interval.messages: 9223372036854775807", "9223372036854775807"],
  ["log.retention.bytes: 20000000000000000", "20000000000000000"],
  ["log.retention.bytes: -1", "-1"],
  ["log.cleaner.min.cleanable.ratio: 0.25", "0.25"],
];

const IN_QUOTES = [
  "image: {tag: 1.10}",
  "image: {tag: 9007199254740993}",
  "config: {kontiki.name: 12345678901234567}",
  "extraEnv: [{name: A, value: 1}]",
  "extraEnv: [{name: A, value: true}]",
  "sidecars: [{name: a, image: a, env: [{name: A, value: 1}]}]",
  "initContainers: [{name: a, image: a, env: [{name: A, value: 1}]}]",
  "podAnnotations: {a: 1}",
  "podLabels: {a: true}",
  "commonLabels: {a: 1.10}",
  "service: {annotations: {a: 1}}",
  "scheduling: {nodeSelector: {a: 1}}",
  "scheduling: {tolerations: [{key: a, value: 1}]}",
  "rack: {value: 1}",
  "scaling: {throttle: 1000000}",
];

/** Text that looks like a number stays text: the types of Kubernetes' objects say where. */
const NUMERIC_TEXT = `
nameOverride: "123"
fullnameOverride: kontiki
image: {pullSecrets: ["1"]}
global: {imagePullSecrets: [2]}
controller: {storage: {className: "1e3"}, resources: {limits: {memory: 268435456}}}
scheduling: {priorityClassName: "1"}
service: {loadBalancerSourceRanges: [172.16.1.128/25]}
listeners: {external: {enabled: true, hostTemplate: "b{id}.example.com", portTemplate: 9094, annotationsTemplate: {port: "900{id}"}}}
`;

/** @param check runs one check and prints its line; `objectsOf` reads what Helm rendered */
export async function checkWritten({ check, chart, objectsOf }) {
  const work = mkdtempSync(join(tmpdir(), "kontiki-written-"));
  let files = 0;
  const given = (text) => {
    const file = join(work, `${++files}.yaml`);
    writeFileSync(file, text);
    return ["--namespace", "shop", "--values", file];
  };
  const render = async (major, text) => objectsOf(await helm(major, "template", "r", chart, ...given(text)));

  for (const major of MAJORS)
    await check(`helm ${major}: numbers of a values file keep their digits, or are asked for in quotes`, async () => {
      const images = IMAGES.map(async ([text, expected]) => {
        const pods = (await render(major, `image: ${text}`)).map(podOf).filter((pod) => pod !== null);
        const found = new Set(pods.flatMap((pod) => pod.containers.map((one) => one.image)));
        return [...found].join() === expected ? [] : [`${text}: ${[...found].join()}`];
      });
      const settings = SETTINGS.map(async ([text, expected]) => {
        const objects = await render(major, `config: {${text}}`);
        const file = objects.find((one) => one.metadata.name === "r-kontiki-controller").data["node.properties"];
        const line = `${text.split(":")[0]}=${expected}`;
        return file.split("\n").includes(line) ? [] : [`${text}: no line ${line}`];
      });
      const refused = IN_QUOTES.map(async (text) => {
        const said = await render(major, text).then(
          () => "it is taken",
          (error) => error.message,
        );
        return /put it in quotes/.test(said) ? [] : [`${text}: ${said}`];
      });
      return (await Promise.all([...images, ...settings, ...refused])).flat();
    });

  await check("text that looks like a number stays text, and a limit in bytes is one", async () => {
    const objects = await render(4, NUMERIC_TEXT);
    const node = podOf(objects.find((one) => one.kind === "StatefulSet")).containers[0];
    const heap = node.env.find(({ name }) => name === "NODE_OPTIONS")?.value;
    return [...againstTypes(objects), ...(heap === "--max-old-space-size=128" ? [] : [`its heap: ${heap}`])];
  });

  await check("the notes warn of a tag that YAML may have shortened", async () => {
    const api = await apiServer({});
    const notes = (...more) => helm(4, "install", "r", chart, ...api.options, ...more);
    const [number, text] = [await notes(...given("image: {tag: 1.0}")), await notes(...given('image: {tag: "1.0"}'))];
    api.close();
    const warns = /image\.tag is a number[^]*put it in quotes/;
    return warns.test(number) && !warns.test(text) ? [] : ["they do not, or where nothing is wrong"];
  });
  rmSync(work, { recursive: true });
}
