/** Runs `kontiki bundle` and writes its output file. */
import { whyUnwritable, writePrivateFile } from "../../platform/host/disk/owner-only-file.js";
import { type ClusterOptions, runUnconnected } from "../run-cluster-command.js";
import { UserError, UsageError } from "../../client/cluster/errors.js";
import { withProgress } from "../output/live-line.js";
import type { CommandResult } from "../../tools/common/command-result.js";
import { sizeText } from "../../platform/format/sizes.js";
import { collect } from "../../tools/bundle/bundle.js";
import { bundleText, CONTAINS, OMITS } from "../../tools/bundle/format-support-bundle.js";

export interface BundleOptions extends ClusterOptions {
  /** `-`: standard output. */
  readonly out?: string;
  readonly force?: boolean;
  readonly limit: number;
  readonly timeout: number;
}

export function runBundle(options: BundleOptions): Promise<void> {
  const { json = false, limit: rowsMax, timeout: withinMs } = options;
  const how = { replace: options.force === true };
  return runUnconnected(options, async ({ clock }, connect): Promise<CommandResult> => {
    const time = new Date(clock.wallMs()).toISOString().replace(/[-:]|\.\d+/g, "");
    const file = options.out ?? `kontiki-bundle-${time}.${json ? "json" : "txt"}`;
    const cannotWriteMessage = (why: string) => `cannot write ${file}: ${why}`;
    const early = file === "-" ? null : whyUnwritable(file, how);
    if (early !== null)
      throw new UsageError(
        `${cannotWriteMessage(early)} (choose another file with --out, or print the bundle with --out -)`,
      );
    const client = await connect();
    const bundle = await withProgress((line) => collect(client, { rowsMax, withinMs }, line));
    const data = {
      createdAt: bundle.createdAt,
      summary: bundle.summary,
      contains: CONTAINS,
      omits: OMITS,
      sections: Object.fromEntries(bundle.sections.map(({ name, missing, data }) => [name, { missing, data }])),
    };
    if (file === "-") return { text: bundleText(bundle).trimEnd(), data };
    const content = json ? `${JSON.stringify(data, null, 2)}\n` : bundleText(bundle);
    const late = writePrivateFile(file, content, how);
    if (late !== null) throw new UserError(cannotWriteMessage(late));
    const bytes = Buffer.byteLength(content);
    const gaps = bundle.sections.filter((one) => one.missing.length > 0);
    const text = [
      `wrote ${file} (${sizeText(bytes)}): review the file before sharing it`,
      bundle.summary,
      ...(gaps.length === 0
        ? []
        : [`incomplete sections: ${gaps.map((one) => one.name).join(", ")}; see each section for the cause`]),
    ].join("\n");
    const missing = Object.fromEntries(gaps.map((one) => [one.name, one.missing]));
    return { text, data: { file, bytes, summary: bundle.summary, missing } };
  });
}
