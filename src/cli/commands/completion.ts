/** `kontiki completion`, and the hidden command that its scripts call at each Tab. */
import { print } from "../../platform/host/process/args-env-stdio.js";
import { type Command, parsed } from "../command.js";
import type { Shell } from "../completion/shells.js";
import { oneOf } from "../../tools/common/parse-option-values.js";

const WHAT =
  "Print a shell completion script for commands, options and their values. The script calls kontiki on every Tab, so it stays current after an upgrade.\n\nTopic and group names are fetched from the cluster if it responds within a second. The connection uses --bootstrap-server and --command-config from earlier in the command line, or from the environment.\n\nAdd the example for your shell to ~/.bashrc, ~/.zshrc or ~/.config/fish/config.fish.";

export function completionCommands(program: Command): void {
  const shell = parsed(oneOf<Shell>("bash", "zsh", "fish"));
  program
    .command("completion")
    .summary("Set up Tab completion for bash, zsh or fish")
    .description(WHAT)
    .argument("<shell>", "bash, zsh or fish", shell)
    .examples(
      'eval "$(kontiki completion bash)"',
      'eval "$(kontiki completion zsh)"',
      "kontiki completion fish | source",
    )
    .action(async (name: Shell) => print((await import("../completion/shells.js")).SCRIPTS[name]));

  program
    .command("__complete", { hidden: true })
    .argument("<shell>", "", shell)
    .argument("<line>", "The command line up to the cursor")
    .argument("[replaced]", "The end of the line that bash replaces", "")
    .action(async (name: Shell, line: string, replaced: string) =>
      (await import("../completion/complete.js")).complete(program, { shell: name, line, replaced }),
    );
}
