/** The S3 options of backup commands. Credentials are not options, because other users can read a command line. */
import { oneOf } from "../../tools/common/parse-option-values.js";
import { type Command, Option, parsed } from "../command.js";

export function addStoreOptions(command: Command): Command {
  return command
    .option(
      "--s3-endpoint <url>",
      "S3 endpoint, required for s3:// (default: AWS_ENDPOINT_URL, or from the AWS profile)",
    )
    .option("--s3-region <name>", "Region of the bucket (default: AWS_REGION, the AWS profile's region, or us-east-1)")
    .addOption(
      new Option(
        "--s3-addressing <style>",
        "Bucket addressing style: path, or virtual for virtual-hosted (default: virtual for Amazon S3, otherwise path)",
      )
        .env("KONTIKI_S3_ADDRESSING")
        .argParser(parsed(oneOf("path", "virtual"))),
    )
    .option(
      "--s3-ca <file>",
      "PEM file with CA certificates to trust for S3 (default: AWS_CA_BUNDLE, or Node's built-in CAs)",
    )
    .option("--s3-profile <name>", "Profile in ~/.aws/credentials and ~/.aws/config (default: AWS_PROFILE)");
}
