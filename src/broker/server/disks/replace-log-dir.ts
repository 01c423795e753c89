/**
 * ReplaceLogDir, version 0 (Kontiki-specific): starts using an empty disk at the path of a failed log directory, for
 * `kontiki disks replace`.
 *
 * Needs ALTER on the cluster. The response does not wait until the replicas are fetched again.
 */
import { errorCode } from "../../../protocol/wire/errors.js";
import { handler } from "../api-handler-wrapper.js";

export const replaceLogDir = handler("ReplaceLogDir", async ({ replicas }, { path }, context) => {
  if (!context.may("alter", "cluster")) return { body: { errorCode: errorCode("CLUSTER_AUTHORIZATION_FAILED") } };
  const outcome = await replicas.replaceDirectory(path);
  if (!outcome.ok) return { body: { errorCode: errorCode(outcome.error), errorMessage: outcome.message } };
  return { body: { replicas: outcome.replicas, leaderless: outcome.leaderless } };
});
