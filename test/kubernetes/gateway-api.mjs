/** Downloads the CustomResourceDefinitions of Gateway API, which are part of its Go module, pinned by checksum. */
import { tmpdir } from "node:os";
import { join } from "node:path";
import { run } from "./processes.mjs";
import { requireInstalled } from "./programs.mjs";

const CHECKSUMS = {
  "1.4.1": "h1:NPxFutNkKNa8UfLd2CMlEuhIPMQgDQ6DXNKG9sHbJU8=", // the last minor version without TLSRoute v1
  "1.5.1": "h1:RqVRIlkhLhUO8wOHKTLnTJA6o/1un4po4/6M1nRzdd0=",
};

/** @param channel "standard" or "experimental". @returns the directory of the manifests */
export async function gatewayDefinitions(release, channel) {
  requireInstalled("go");
  const module = `sigs.k8s.io/gateway-api@v${release}`;
  const { Dir, Sum } = JSON.parse(await run("go", ["-C", tmpdir(), "mod", "download", "-json", module]));
  if (Sum !== CHECKSUMS[release]) throw new Error(`${module} has the checksum ${Sum}, not ${CHECKSUMS[release]}`);
  return join(Dir, "config/crd", channel);
}
