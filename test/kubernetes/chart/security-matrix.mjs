/** Renders every combination of the chart's security values as a first install. */
import { mkdirSync, readdirSync, readFileSync, cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { helm } from "./tools.mjs";

/** The choices come from the schema, so a new one is tested automatically. */
function combinations(chart) {
  const { definitions, properties } = JSON.parse(readFileSync(join(chart, "values.schema.json"), "utf8"));
  const tls = properties.tls.properties;
  const listener = (kind, more) => (protocol) => ({ listeners: { [kind]: { protocol, ...more } } });
  const acls = { auth: { acl: { enabled: true, superUsers: ["User:CN=kontiki"] } } };
  const dimensions = [
    definitions.protocolOrEmpty.enum.map(listener("internal")),
    [
      {},
      ...definitions.protocolOrEmpty.enum.map(listener("external", { enabled: true, type: "NodePort" })),
      ...definitions.protocol.enum.map(listener("next", { enabled: true })),
    ],
    [{}, ...tls.clientAuth.enum.map((clientAuth) => ({ tls: { existingSecret: "tls", clientAuth } }))],
    tls.nodes.enum.map((nodes) => ({ tls: { nodes } })),
    [{}, acls, { ...acls, config: { "allow.everyone.if.no.acl.found": true } }],
  ];
  const merged = (a, b) => ({
    ...a,
    ...Object.fromEntries(Object.keys(b).map((key) => [key, { ...a[key], ...b[key] }])),
  });
  return dimensions.reduce(
    (all, choices) => all.flatMap((values) => choices.map((choice) => merged(values, choice))),
    [{ auth: { adminSecret: "admin" } }],
  );
}

const LOOP = `{{- define "kontiki.isFirstInstall" }}yes{{ end }}
kind: Matrix
results:
{{- $defaults := toJson .Values }}
{{- range .Files.Get "matrix.json" | fromJsonArray }}
{{- $root := dict "Values" (mergeOverwrite (fromJson $defaults) .) "Release" $.Release "Chart" $.Chart }}
{{- if print (include "kontiki.resolveSecurity" $root) (include "kontiki.checkSecurity" $root) }}
- null
{{- else }}
{{- $properties := include "kontiki.nodeProperties" (dict "root" $root "pool" "controller") }}
- {{ dict "properties" $properties "warning" (include "kontiki.openPorts" $root) | toJson }}
{{- end }}
{{- end }}
`;

/**
 * One Helm process for each combination would take many minutes. So one process loops over the chart's own templates,
 * in a copy where `fail` prints its message instead of ending the run.
 * @returns `values` for each combination and, unless the chart rejects them, `properties` and `warning`
 */
export async function renderMatrix(chart, directory) {
  mkdirSync(join(directory, "templates"), { recursive: true });
  for (const name of ["Chart.yaml", "values.yaml"]) cpSync(join(chart, name), join(directory, name));
  for (const name of readdirSync(join(chart, "templates")).filter((one) => one.endsWith(".tpl"))) {
    const text = readFileSync(join(chart, "templates", name), "utf8")
      .replace(/(\{\{-? )fail /g, "$1print ")
      .replace('define "kontiki.isFirstInstall"', 'define "replaced"');
    writeFileSync(join(directory, "templates", name), text);
  }
  const all = combinations(chart);
  writeFileSync(join(directory, "matrix.json"), JSON.stringify(all));
  writeFileSync(join(directory, "templates/matrix.yaml"), LOOP);
  const results = (await helm(4, "template", "r", directory)).match(/(?<=^- ).*/gm);
  return all.map((values, i) => ({ values, ...JSON.parse(results[i]) }));
}
