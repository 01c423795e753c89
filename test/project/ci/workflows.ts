/** Reads the files in `.github/workflows`. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";

interface Job {
  readonly needs?: string | readonly string[];
  readonly uses?: string;
  readonly with?: { readonly full?: boolean };
  readonly steps?: readonly { readonly run?: string }[];
}

interface Workflow {
  readonly on: object;
  readonly jobs: { readonly [name: string]: Job };
}

const DIRECTORY = join(__dirname, "../../../.github/workflows");
export const WORKFLOWS = readdirSync(DIRECTORY);
export const workflowText = (name: string) => readFileSync(join(DIRECTORY, name), "utf8");
export const workflow = (name: string) => parse(workflowText(name)) as Workflow;

/** The arguments of each call of `.ci/run` in a workflow, if the input `full` is true. */
export function fullRuns(name: string): string[][] {
  return Object.values(workflow(name).jobs)
    .flatMap(({ steps = [] }) => steps.flatMap(({ run = "" }) => /(?<=\.ci\/run ).*/.exec(run) ?? []))
    .map((line) => line.replace("${{ inputs.full && '--full' || '' }}", "--full").split(" "));
}
