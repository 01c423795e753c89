/** For what an older build cannot read: the cluster goes to the feature level that brings it before its time, because a client needs it now. */
import type { Refusal } from "./admin.js";
import type { Coordination } from "./coordination.js";

/** Resolves once the level is in force here too. A refusal names the nodes that are too old, and what to do. */
export async function needFeatureLevel(
  coordination: Pick<Coordination, "image" | "admin">,
  level: number,
  deadlineMs: number,
): Promise<{ readonly ok: true } | Refusal> {
  if (coordination.image.featureLevel >= level) return { ok: true };
  const { error, message, results } = await coordination.admin({ kind: "raise-feature-level", level }, deadlineMs);
  if (error !== null) return { ok: false, error, message: message ?? "the feature level could not be raised" };
  const refuse = (why: string): Refusal => ({ ok: false, error: "UNSUPPORTED_VERSION", message: why });
  if (results.length === 0)
    return refuse("the active controller runs an older build that cannot do this: upgrade all nodes first");
  const older = results.filter((one) => one.error !== "NONE").map((one) => one.name);
  if (older.length === 0) return { ok: true };
  return refuse(
    `not every node can read this yet: upgrade ${older.length === 1 ? "node" : "nodes"} ${older.join(", ")}; a broker that is gone for good is forgotten by "kontiki brokers unregister ID"`,
  );
}
