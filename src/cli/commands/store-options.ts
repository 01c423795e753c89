/** The options of commands that open a store. Credentials are not among them: other users can read a command line. */
import { oneOf } from "../../tools/common/input-values.js";
import { type Command, Option, parsed } from "../command-line.js";

export function addStoreOptions(command: Command): Command {
  return command
    .option("--s3-endpoint <url>", "The S3 server, needed for s3:// (default: AWS_ENDPOINT_URL, or the profile's)")
    .option("--s3-region <name>", "Region of the bucket (default: AWS_REGION, the profile's, or us-east-1)")
    .addOption(
      new Option(
        "--s3-addressing <style>",
        "Where a URL names the bucket: path, or virtual for the host name (default: virtual at Amazon, else path)",
      )
        .env("KONTIKI_S3_ADDRESSING")
        .argParser(parsed(oneOf("path", "virtual"))),
    )
    .option("--s3-ca <file>", "Certificates in PEM to trust for the S3 server (default: AWS_CA_BUNDLE, or Node's)")
    .option("--s3-profile <name>", "Profile in ~/.aws/credentials and ~/.aws/config (default: AWS_PROFILE)");
}
