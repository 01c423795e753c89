/** The routes under /v1/metadata. They need no registry state, so every broker handles them locally. */
import type { RegistryCall, RegistryResponse } from "../../../protocol/schemas/registry-request-types.js";
import { ok } from "./request.js";

/** @returns null for any other call */
export function serverInfo(
  { method, target }: RegistryCall,
  clusterId: string,
  version: string,
): RegistryResponse | null {
  const name = /^\/{1,2}v1\/metadata\/(id|version)\/?(\?|$)/.exec(target)?.[1];
  if (name === undefined || method !== "GET") return null;
  if (name === "version") return ok({ version, commitId: "unknown" });
  const clusters = { "kafka-cluster": clusterId, "schema-registry-cluster": "schema-registry" };
  return ok({ scope: { path: [], clusters }, id: clusterId });
}
