import { createRequire } from "node:module";
import { resolve } from "node:path";

/** What `kontiki PATH... --help` of a built checkout prints. A process for each command would take half a minute. */
export function helpText(checkout, path) {
  const { makeProgram } = createRequire(resolve(checkout, "package.json"))("./dist/cli/program.js");
  const command = path.reduce(
    (parent, name) =>
      parent
        .createHelp()
        .visibleCommands(parent)
        .find((one) => one.name() === name),
    makeProgram(),
  );
  let text = "";
  command.configureOutput({
    writeOut: (part) => (text += part),
    getOutHelpWidth: () => 80,
    getOutHasColors: () => false,
  });
  command.outputHelp();
  return text;
}
