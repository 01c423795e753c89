/** Several volumes for each node: in a new release, over one that is there, and in a real node. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { apiServer } from "./api.mjs";
import { podOf } from "./restricted.mjs";
import { startNode } from "./settings.mjs";
import { helm, MAJORS } from "./tools.mjs";

const untrue = (facts) => Object.keys(facts).filter((what) => !facts[what]);
const setOf = (objects) => objects.find((one) => one.kind === "StatefulSet");
const claimsOf = (objects) =>
  setOf(objects)
    .spec.volumeClaimTemplates.map(
      ({ metadata, spec }) => `${metadata.name} ${spec.resources.requests.storage} ${spec.storageClassName}`,
    )
    .join(", ");

/** @param rendered objects by the name of their values file */
export async function checkDisks({ check, chart, folder, objectsOf, rendered }) {
  const [one, three] = [rendered.get("ci/single.yaml"), rendered.get("ci/disks.yaml")];
  const values = ["--values", join(chart, "ci/disks.yaml")];

  for (const major of MAJORS)
    await check(
      `helm ${major}: each volume of a release keeps its size, and another list is refused with the way out`,
      async () => {
        const over = async (objects, verb, ...more) => {
          const set = structuredClone(setOf(objects));
          set.metadata.namespace = "shop";
          set.metadata.annotations = { "meta.helm.sh/release-name": "r", "meta.helm.sh/release-namespace": "shop" };
          const api = await apiServer({ statefulsets: { [set.metadata.name]: set } });
          return helm(major, verb, "r", chart, "--namespace", "shop", ...api.options, ...more)
            .catch((error) => error.message)
            .finally(() => api.close());
        };
        const larger = [...values, "--set", "controller.storage.size=20Gi"];
        const notes = await over(three, "install", ...larger);
        const added = await over(one, "template", ...values);
        return untrue({
          "size and class are inherited":
            claimsOf(three) === "data 10Gi undefined, data-b 10Gi undefined, data-large 2Ti hdd",
          "they are kept": claimsOf(objectsOf(await over(three, "template", ...larger))) === claimsOf(three),
          "the notes tell which grow":
            /patch pvc data-b-r-kontiki-controller-0 .*20Gi/.test(notes) && !notes.includes("pvc data-large"),
          "one more is refused":
            /delete statefulset r-kontiki-controller --cascade=orphan/.test(added) && !/move all/.test(added),
          "its pods are deleted by hand": /delete its pods one at a time/.test(added),
          "one less is refused": /First move all partitions.*do not delete any pods/.test(
            await over(three, "template"),
          ),
        });
      },
    );

  await check(
    "each pod has its own list of folders, and the hook before an upgrade has those of all brokers",
    async () => {
      const variables = async (pairs, name) =>
        objectsOf(await helm(4, "template", "r", chart, ...values, "--set", pairs))
          .flatMap((object) => podOf(object)?.containers[0].env ?? [])
          .flatMap((one) => (one.name === name ? one.value : []))
          .join(" ");
      const all = "/data/node,/data-b/node,/data-large/node";
      const other = "extraEnv[0].name=KAFKA_LOG_DIRS,extraEnv[0].value=/other";
      return untrue({
        "the pods": (await variables("broker.replicas=2", "KAFKA_LOG_DIRS")) === `/data/node ${all}`,
        "the hook": (await variables("broker.replicas=2", "KONTIKI_FOLDERS")) === `0-0=${all};100-101=/data/node`,
        "extraEnv still overrides it":
          (await variables(other, "KAFKA_LOG_DIRS")) === "/other" && (await variables(other, "KONTIKI_FOLDERS")) === "",
      });
    },
  );

  await check("a node spreads partitions over its volumes, and has its metadata on the first", () =>
    startNode(folder, three, [], async (kontiki, work) => {
      await kontiki(["topics", "create", "spread", "--partitions", "6"], []);
      await kontiki(["consume", "spread", "--no-follow"], []); // each partition has its log by now
      const held = podOf(setOf(three))
        .containers[0].volumeMounts.filter(({ name }) => name.startsWith("data"))
        .map(({ mountPath }) => readdirSync(join(work, mountPath, "node")));
      return untrue({
        "each holds partitions":
          held.length === 3 && held.every((names) => names.some((name) => name.startsWith("spread-"))),
        "the first holds the metadata": held.map((names) => names.includes("quorum")).join() === "true,false,false",
      });
    }),
  );
}
