/** Runs a command for several topics, and reports each result. */
import { UsageError, UserError } from "../../client/cluster/errors.js";
import type { CommandResult } from "./command-result.js";

/** Continues after a topic fails. One name gives that topic's own result or error, and several give a JSON array. */
export async function forEachTopic(
  names: readonly string[],
  run: (name: string) => Promise<CommandResult>,
): Promise<CommandResult> {
  const results: CommandResult[] = [];
  for (const name of new Set(names)) {
    if (names.length === 1) return run(name);
    try {
      results.push(await run(name));
    } catch (error) {
      if (!(error instanceof UserError) || error instanceof UsageError) throw error;
      const isNamed = `${error.message} `.replace(/[:;,]/g, " ").includes(`topic ${name} `);
      const text = `error: ${isNamed ? "" : `${name}: `}${error.message}`;
      results.push({ text, data: { name, error: error.message }, exitCode: 1 });
    }
  }
  const texts = results.map(({ text }) => text);
  return {
    text: texts.join(texts.some((text) => text.includes("\n")) ? "\n\n" : "\n"),
    data: results.map(({ data }) => data),
    exitCode: results.some(({ exitCode }) => exitCode) ? 1 : 0,
  };
}
