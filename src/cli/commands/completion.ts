/** `kontiki completion`, and the hidden command that its scripts call at each Tab. */
import { print } from "../../platform/host/process/process.js";
import { type Command, parsed } from "../command-line.js";
import type { Shell } from "../completion/shells.js";
import { oneOf } from "../../tools/common/input-values.js";

const WHAT = `Print a script with which a shell completes commands, options and their values. The script asks this program at each Tab, so it stays right after an upgrade.

Names of topics and groups come from the cluster, if it answers within a second: that of --bootstrap-server and --command-config earlier in the line, or of the environment.

Put the example for your shell into ~/.bashrc, ~/.zshrc or ~/.config/fish/config.fish.`;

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
    .argument("<line>", "Up to the cursor")
    .argument("[replaced]", "The end of the line that bash replaces", "")
    .action(async (name: Shell, line: string, replaced: string) =>
      (await import("../completion/complete.js")).complete(program, { shell: name, line, replaced }),
    );
}
