/** The choice of a metadata service. These tests name real addresses, so they must call only functions that send nothing. */
import { expect, test } from "vitest";
import { credentialSource } from "../../../../src/platform/host/object-store/s3/credentials.js";
import type { Environment } from "../../../../src/platform/host/object-store/s3/profile.js";

const RELATIVE = "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI";
const FULL = "AWS_CONTAINER_CREDENTIALS_FULL_URI";
const INSTANCE = { KONTIKI_S3_INSTANCE_ROLE: "true" };
const KEYS = { aws_access_key_id: "id", aws_secret_access_key: "secret" };

function chosen(environment: Environment, values: Record<string, string> = {}, isProfileGiven = false): string {
  const profile = { name: "default", values: new Map(Object.entries(values)), unread: "" };
  const source = credentialSource(environment, profile, isProfileGiven);
  return "url" in source ? `${source.kind} ${source.url.href}` : source.kind;
}

test.each<[Environment, string]>([
  [{ [RELATIVE]: "/v2/credentials/1" }, "container http://169.254.170.2/v2/credentials/1"],
  [{ [RELATIVE]: "//other.test/a", [FULL]: "https://b.test" }, "container http://169.254.170.2//other.test/a"],
  [{ [FULL]: "http://169.254.170.23/v1/credentials" }, "container http://169.254.170.23/v1/credentials"],
  [{ [FULL]: "http://[fd00:ec2:0::23]/v1" }, "container http://[fd00:ec2::23]/v1"],
  [{ [FULL]: "http://localhost:1/a?b=c" }, "container http://localhost:1/a?b=c"],
  [{ [FULL]: "https://agent.test/a", ...INSTANCE }, "container https://agent.test/a"],
  [INSTANCE, "instance http://169.254.169.254/"],
  [{ ...INSTANCE, AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE: "IPv6" }, "instance http://[fd00:ec2::254]/"],
  [{ ...INSTANCE, AWS_EC2_METADATA_SERVICE_ENDPOINT: "http://127.0.0.1:1" }, "instance http://127.0.0.1:1/"],
  [{ ...INSTANCE, AWS_ACCESS_KEY_ID: "" }, "instance http://169.254.169.254/"], // as in the chart's documentation
])("%j selects %s", (environment, expected) => expect(chosen(environment)).toBe(expected));

test("keys, a web identity and --s3-profile take precedence over container and instance credentials", () => {
  const both = { [RELATIVE]: "/a", ...INSTANCE };
  const identity = { AWS_WEB_IDENTITY_TOKEN_FILE: "token", AWS_ROLE_ARN: "r", AWS_ENDPOINT_URL_STS: "sts.test" };
  expect(chosen({ ...both, AWS_ACCESS_KEY_ID: "id", AWS_SECRET_ACCESS_KEY: "secret" })).toBe("keys");
  expect(chosen({ ...both, ...identity })).toBe("web-identity");
  expect(chosen(both, KEYS)).toBe("keys");
  expect(() => chosen(both, {}, true)).toThrow("has no aws_access_key_id");
  expect(() => chosen(both, { role_arn: "r" })).toThrow("uses role_arn");
});

test.each<[Environment, string]>([
  [{}, "no credentials for S3"],
  [{ AWS_EC2_METADATA_SERVICE_ENDPOINT: "http://127.0.0.1:1", AWS_EC2_METADATA_DISABLED: "false" }, "no credentials"],
  [{ KONTIKI_S3_INSTANCE_ROLE: "False" }, "no credentials for S3"],
  [{ KONTIKI_S3_INSTANCE_ROLE: "my-role" }, "must be true or false"],
  [{ ...INSTANCE, AWS_EC2_METADATA_DISABLED: "TRUE" }, "unset one"],
  [{ ...INSTANCE, AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE: "6" }, "must be IPv4 or IPv6"],
  [{ [RELATIVE]: ".other.test/SECRET" }, "starts with /"],
  [{ [RELATIVE]: "@other.test/SECRET" }, "starts with /"],
  [{ [FULL]: "http://agent.test/SECRET" }, "unencrypted"],
  [{ [FULL]: "http://127.0.0.1.other.test/" }, "unencrypted"],
  [{ [FULL]: "http://169.254.169.254/" }, "unencrypted"],
  [{ [FULL]: "http://a:SECRET@127.0.0.1/" }, "without a user name"],
  [{ [FULL]: "file:///SECRET" }, "must be an http"],
])("%j is rejected: %s", (environment, reason) => {
  expect(() => chosen(environment)).toThrow(reason);
  expect(() => chosen(environment)).not.toThrow(/SECRET(?!_)/);
});
