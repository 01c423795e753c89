/** `kontiki users`. */
import { ITERATIONS, SCRAM_MECHANISMS, type ScramMechanism } from "../../protocol/security/scram.js";
import type { PasswordSource } from "../new-password.js";
import { type Command, integerBetween, parsed } from "../command.js";
import { oneOf } from "../../tools/common/parse-option-values.js";

interface PasswordGiven extends PasswordSource {
  readonly mechanism?: ScramMechanism;
  readonly iterations: number;
}

export function usersCommands(program: Command): void {
  const users = program
    .command("users")
    .summary("List, add and delete users, and change their passwords")
    .description("List, add and delete users that authenticate with a password, and change their passwords");

  users
    .command("list", { isDefault: true })
    .description("List users and their SCRAM mechanisms")
    .examples("kontiki users list")
    .onCluster("read", async (client) => (await import("../../tools/access/users.js")).listUsers(client));

  withPassword(users.command("add <name>").description("Add a user"), "new").examples(
    "kontiki users add alice",
    "kontiki users add alice --password-file alice.txt",
  );

  withPassword(users.command("password <name>").description("Change a user's password"), "known").examples(
    "kontiki users password alice",
  );

  users
    .command("delete <name>")
    .description("Delete a user's credentials")
    .examples("kontiki users delete alice")
    .onCluster("write", async (client, name: string) =>
      (await import("../../tools/access/users.js")).deleteUser(client, name),
    );
}

function withPassword(command: Command, user: "new" | "known"): Command {
  return command
    .option(
      "--password-file <file>",
      "File containing the password, - for standard input (default: prompt, or standard input)",
    )
    .option("--insecure-password <text>", "Password; visible to other users of this machine while the command runs")
    .option(
      "--mechanism <name>",
      "Only for this SASL mechanism, such as SCRAM-SHA-512 (default: for both)",
      parsed(oneOf(...SCRAM_MECHANISMS)),
    )
    .option(
      "--iterations <count>",
      "SCRAM iteration count",
      integerBetween(ITERATIONS.min, ITERATIONS.max),
      ITERATIONS.min,
    )
    .overrides("--insecure-password", "--password-file")
    .onCluster("write", async (client, name: string, { mechanism, iterations, ...source }: PasswordGiven) => {
      const { setPassword } = await import("../../tools/access/users.js");
      const { newPassword } = await import("../new-password.js");
      return setPassword(client, name, {
        user,
        mechanism: mechanism ?? null,
        iterations,
        password: () => newPassword(name, source),
      });
    });
}
