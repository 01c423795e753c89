/** Values that Kubernetes cannot apply to a running release, and the procedures that recreate a StatefulSet. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { renderOver, warningsOf } from "./render-over.mjs";
import { MAJORS } from "./tools.mjs";

const PROTECTION = /annotate pvc [^]{0,120}argocd\.argoproj\.io\/sync-options=Prune=false,Delete=false\n.*$/;
const setOf = (objects) => objects.find(({ kind }) => kind === "StatefulSet");
const hooksOf = (objects) => objects.flatMap(({ metadata }) => metadata.annotations?.["helm.sh/hook"] ?? []).join();

export async function checkImmutable({ check, chart, objectsOf, rendered }) {
  const release = (readyReplicas) => {
    const objects = structuredClone(rendered.get("default values"));
    setOf(objects).status = { readyReplicas };
    for (const { kind, spec } of objects)
      if (kind === "Service") Object.assign(spec, { ipFamilies: ["IPv4"], ipFamilyPolicy: "SingleStack" });
    return objects;
  };

  for (const major of MAJORS)
    await check(`immutable: helm ${major} keeps a volume's class and size, and warns with the remedy`, async () => {
      const claims = setOf(release(3)).spec.volumeClaimTemplates;
      assert.deepEqual([claims[0].apiVersion, claims[0].kind], ["v1", "PersistentVolumeClaim"]);
      for (const [pair, wanted, unwanted] of [
        ["controller.storage.className=gp3", /class \(default\), not gp3[^]*"Pending"[^]*Replace a disk/, /patch pvc/],
        ["global.defaultStorageClass=gp3", /not gp3/, /patch pvc/],
        [
          "controller.storage.size=0.5Ti",
          /size 10Gi, not 0.5Ti[^]*patch pvc data-r-kontiki-controller-2/,
          /delete pvc/,
        ],
        ["controller.storage.size=10G", /cannot shrink/, /patch pvc/],
        ["controller.storage.size=10240Mi", /^$/, /./],
      ]) {
        const objects = objectsOf(await renderOver(major, chart, release(3), [pair]));
        assert.deepEqual(setOf(objects).spec.volumeClaimTemplates, claims);
        assert.match(warningsOf(objects), wanted);
        assert.doesNotMatch(warningsOf(objects), unwanted);
        assert.match(hooksOf(objects), /post-upgrade/);
      }
    });

  await check("immutable: Argo CD cannot prune new claims, and a running StatefulSet keeps its templates", async () => {
    const claimsOf = (objects) => setOf(objects).spec.volumeClaimTemplates;
    const annotations = { "argocd.argoproj.io/sync-options": "Prune=false,Delete=false" };
    assert.deepEqual(claimsOf(release(3))[0].metadata.annotations, annotations);
    const old = release(3);
    delete claimsOf(old)[0].metadata.annotations;
    for (const major of MAJORS) {
      const objects = objectsOf(await renderOver(major, chart, old, ["broker.replicas=1"]));
      const pool = (name) => objects.filter(({ metadata }) => metadata.name === `r-kontiki-${name}`);
      assert.deepEqual(claimsOf(pool("controller")), claimsOf(old));
      assert.deepEqual(claimsOf(pool("broker"))[0].metadata.annotations, annotations);
    }
  });

  await check("immutable: hooks are skipped only while claims wait for the requested storage class", async () => {
    const metadata = { name: "data-r-kontiki-controller-1" };
    const hooks = async (spec, ...pairs) => {
      const live = [...release(0), { apiVersion: "v1", kind: "PersistentVolumeClaim", metadata, spec }];
      return hooksOf(objectsOf(await renderOver(4, chart, live, pairs)));
    };
    assert.doesNotMatch(await hooks({}, "controller.storage.className=gp3", "topics.a.partitions=1"), /post-upgrade/);
    assert.match(await hooks({ volumeName: "pv" }, "controller.storage.className=gp3"), /post-upgrade/);
    assert.match(await hooks({}), /post-upgrade/);
  });

  await check("immutable: a release keeps its selector and its primary IP family, with a warning", async () => {
    const pairs = ["fullnameOverride=r-kontiki", "nameOverride=log", "service.ipFamilies={IPv6}"];
    const objects = objectsOf(await renderOver(4, chart, release(3), pairs));
    const selectors = (all) => all.flatMap(({ spec }) => spec?.selector ?? []);
    assert.deepEqual(selectors(objects), selectors(release(3)));
    for (const { kind, spec } of objects) if (kind === "Service") assert.deepEqual(spec.ipFamilies, ["IPv4"]);
    assert.match(warningsOf(objects), /nameOverride: log has no effect[^]*ipFamilies: \["IPv6"\] has no effect/);
  });

  await check("immutable: every command that deletes a StatefulSet follows one that protects the claims", () => {
    const root = join(chart, "../..");
    const files = ["docs", "deploy"].flatMap((top) =>
      readdirSync(join(root, top), { recursive: true }).map((name) => join(top, name)),
    );
    return files
      .filter((file) => /\.(md|tpl|txt|yaml)$/.test(file))
      .flatMap((file) => {
        const parts = readFileSync(join(root, file), "utf8").split(/delete (?:statefulset|sts)\b/);
        return parts.slice(0, -1).every((before) => PROTECTION.test(before)) ? [] : [file];
      });
  });
}
