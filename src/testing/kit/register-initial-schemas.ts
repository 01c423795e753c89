/**
 * Registers the schemas of `startTestCluster({ from })`. The registry authorizes every call, so a test principal is
 * temporarily granted all topic permissions.
 */
import { RegistryClient } from "../../client/schemas/registry-client.js";
import { errorMessage } from "../../platform/base/cross-realm-type-checks.js";
import { type Acl, ANY, entryText, resourceText } from "../../protocol/security/acl/acl.js";
import type { Problem } from "../../tools/cluster-file/cluster-file.js";
import { breakProblems, planSchemas } from "../../tools/cluster-file/schemas/plan-registrations.js";
import { SchemaRegistrar } from "../../tools/cluster-file/schemas/schema-registrar.js";
import type { WantedSubject } from "../../tools/cluster-file/schemas/desired-schemas.js";
import { isSettled } from "./wait-until-stable.js";
import type { SimulatedNodes } from "./simulated-nodes.js";
import { ClusterFileError } from "./validate-cluster-options.js";
import { atBroker } from "./schema-registry.js";

const CALLER = { principal: { type: "Test", name: "from" }, host: "127.0.0.1" } as const;
const RIGHT: Acl = {
  ...{ type: "topic", name: ANY, pattern: "literal" },
  ...{ principal: "Test:from", host: ANY, operation: "all", permission: "allow" },
};

/** @returns the problems that prevented registration, if any */
export async function registerSchemas(
  nodes: SimulatedNodes,
  wanted: readonly WantedSubject[],
): Promise<readonly Problem[]> {
  const registry = new RegistryClient({
    name: "the registry",
    call: (call) => atBroker(nodes, ({ schemas }) => schemas.call(call, CALLER)),
  });
  await setRight(nodes, "");
  const { subjects, problems } = await planSchemas(registry, wanted);
  const errors = [...problems, ...subjects.flatMap(breakProblems)];
  if (errors.length > 0) return errors;
  const registrar = new SchemaRegistrar(registry);
  for (const plan of subjects) {
    try {
      await registrar.setLevel(plan);
      await registrar.register(plan);
    } catch (error) {
      return [{ line: plan.wanted.line, message: `subject ${plan.wanted.subject}: ${errorMessage(error)}` }];
    }
  }
  await setRight(nodes, null);
  return [];
}

/** @param value "" adds the test principal's ACL, and null removes it */
async function setRight(nodes: SimulatedNodes, value: "" | null): Promise<void> {
  const changes = [{ name: entryText(RIGHT), value }];
  await nodes.admin("schemas", {
    kind: "alter-security",
    alterations: [{ type: "acl", name: resourceText(RIGHT), changes }],
  });
  if (!(await nodes.until(() => isSettled(nodes)))) throw new ClusterFileError(nodes.trouble());
}
