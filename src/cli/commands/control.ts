/** `kontiki control`. */
import { type Command, integerBetween, Option } from "../command.js";
import type { ControlOptions } from "../dev/control-api-client.js";

export function controlCommand(program: Command): void {
  program
    .command("control")
    .summary("Control a test cluster on this machine")
    .description(
      'Send one request to the control API of "kontiki dev --control" on this machine, and print the response as JSON.\n\nThe exit code is 2 if the request is invalid, and 1 if the cluster cannot execute it.',
    )
    .argument("<method>", "GET, POST or DELETE")
    .argument("<path>", "Request path; GET / lists all routes")
    .argument("[json]", "Request body")
    .addOption(
      new Option("--port <number>", 'Port given to "kontiki dev --control"')
        .env("KONTIKI_CONTROL")
        .argParser(integerBetween(1, 65_535))
        .makeOptionMandatory(),
    )
    .option("--ascii", "Escape non-ASCII characters in the response")
    .examples(
      "kontiki control --port 9080 GET /",
      "kontiki control --port 9080 POST /brokers/2/kill",
      `kontiki control --port 9080 POST /advance '{"duration": "7d"}'`,
    )
    .action(async (method: string, path: string, json: string | undefined, options: ControlOptions) =>
      (await import("../dev/control-api-client.js")).control({ method, path, json }, options),
    );
}
