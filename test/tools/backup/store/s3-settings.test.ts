/**
 * Resolves the target and the credentials from options, environment variables and files. These tests open no
 * connections.
 */
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import type { StoreOptions } from "../../../../src/platform/host/object-store/s3/options.js";
import { credentialSource } from "../../../../src/platform/host/object-store/s3/credentials.js";
import { type Environment, readProfile } from "../../../../src/platform/host/object-store/s3/profile.js";
import { sha256, sign } from "../../../../src/platform/host/object-store/s3/sign.js";
import { authoritiesOf, targetOf } from "../../../../src/platform/host/object-store/s3/endpoint.js";

const work = fs.mkdtempSync(join(tmpdir(), "kontiki-aws-"));
afterAll(() => fs.rmSync(work, { recursive: true }));

function home(files: { readonly credentials?: string | Buffer; readonly config?: string }): Environment {
  const HOME = fs.mkdtempSync(join(work, "home-"));
  fs.mkdirSync(join(HOME, ".aws"));
  for (const [name, text] of Object.entries(files)) fs.writeFileSync(join(HOME, ".aws", name), text);
  return { HOME };
}

const LOCAL = "http://127.0.0.1:9000";
const target = (location: string, options: StoreOptions, environment: Environment = {}) =>
  targetOf(location, options, environment, readProfile(environment, options.s3Profile));
const source = (environment: Environment, profile?: string) =>
  credentialSource(environment, readProfile(environment, profile), profile !== undefined);

test("the signature is that of the example in S3's reference", () => {
  const headers = { host: "examplebucket.s3.amazonaws.com", range: "bytes=0-9" };
  const keys = { accessKeyId: "id", secretAccessKey: "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY", sessionToken: null };
  const request = { method: "GET", path: "/test.txt", query: "", headers, bodySha256: sha256("") };
  expect(sign(request, keys, "us-east-1", Date.UTC(2013, 4, 24))["authorization"]).toMatch(
    /Signature=f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41$/,
  );
});

test("a file that cannot be read counts as absent, unless a variable names it", () => {
  // Root can read any file, so directories stand in for unreadable files.
  const closed = home({});
  const [config = "", credentials] = ["config", "credentials"].map((name) => join(closed.HOME ?? "", ".aws", name));
  for (const path of [config, credentials]) fs.mkdirSync(path ?? "");
  expect(source({ ...closed, AWS_ACCESS_KEY_ID: "id", AWS_SECRET_ACCESS_KEY: "secret" }).kind).toBe("keys");
  expect(() => source(closed)).toThrow(/^no credentials for S3/);
  expect(() => source(closed)).toThrow(`; ${closed.HOME}/.aws/credentials is a directory`);
  expect(() => source({ ...closed, AWS_CONFIG_FILE: config })).toThrow(`AWS_CONFIG_FILE: ${config} is a directory`);
});

describe("the target", () => {
  test("has no default server", () =>
    expect(() => target("s3://shop", {}, { AWS_REGION: "eu-north-1" })).toThrow(
      /missing --s3-endpoint.*s3\.eu-north-1\./,
    ));

  test.each([
    ["s3://shop", ""],
    ["s3://shop/", ""],
    [" S3://shop//a/b c/ ", "a/b c/"],
  ])("%j has the prefix %j", (location, prefix) =>
    expect(target(location, { s3Endpoint: LOCAL })).toEqual({
      bucket: "shop",
      prefix,
      region: "us-east-1",
      url: `${LOCAL}/shop`,
      encryption: {},
    }),
  );

  test.each<[string, StoreOptions, string, string]>([
    ["shop", { s3Endpoint: "s3.test:9000/" }, "https://s3.test:9000/shop", "named"],
    ["shop", { s3Endpoint: "https://s3.test/v1/s3/" }, "https://s3.test/v1/s3/shop", "named"],
    ["shop", { s3Endpoint: "https://s3.test:443", s3Addressing: "virtual" }, "https://shop.s3.test", "named"],
    ["shop", { s3Endpoint: "http://[::1]:9000", s3Region: "auto" }, "http://[::1]:9000/shop", "auto"],
    ["shop", { s3Endpoint: "s3.eu-west-2.amazonaws.com" }, "https://shop.s3.eu-west-2.amazonaws.com", "eu-west-2"],
    ["sh.op", { s3Endpoint: "s3.eu-west-2.amazonaws.com" }, "https://s3.eu-west-2.amazonaws.com/sh.op", "eu-west-2"],
  ])("of bucket %s with %j is %s", (bucket, options, url, region) =>
    expect(target(`s3://${bucket}`, options, { AWS_REGION: "named" })).toMatchObject({ url, region }),
  );

  test("comes from an option, else a variable, else the profile", () => {
    const config = `[default]\nregion=c\nservices=own\nendpoint_url=http://e.test\ns3 =\n  addressing_style = virtual\n[services own]\ns3 =\n  endpoint_url = http://d.test\n`;
    const files = home({ config });
    const general = { ...files, AWS_ENDPOINT_URL: "http://c.test", AWS_DEFAULT_REGION: "b", AWS_REGION: "" };
    const special = { ...general, AWS_ENDPOINT_URL_S3: "http://b.test" };
    const found = [
      target("s3://shop", { s3Endpoint: "http://a.test", s3Region: "a", s3Addressing: "path" }, special),
      ...[special, general, files].map((environment) => target("s3://shop", {}, environment)),
    ];
    expect(found.map(({ url, region }) => `${url} ${region}`)).toEqual([
      "http://a.test/shop a",
      "http://shop.b.test b",
      "http://shop.c.test b",
      "http://shop.d.test c",
    ]);
  });

  test.each<[string, StoreOptions, RegExp]>([
    ["s3://", {}, /expected s3:\/\/bucket/],
    ["s3://id:SECRET@shop", {}, /credentials in AWS_ACCESS_KEY_ID/],
    ["s3://127.0.0.1:9000/shop", {}, /specify the server with --s3-endpoint/],
    ["s3://shop--eun1-az1--x-s3", { s3Endpoint: "s3.eu-north-1.amazonaws.com" }, /is a directory bucket/],
    ["s3://shop/a/..", {}, /the prefix/],
    ["s3://shop", { s3Endpoint: "http://id:SECRET@127.0.0.1" }, /not in the URL/],
    ["s3://shop", { s3Endpoint: "ftp://127.0.0.1" }, /must be a URL/],
    ["s3://shop", { s3Endpoint: "" }, /must be a URL/],
    ["s3://shop", { s3Region: "EU (Ireland)" }, /is not a region/],
    ["s3://shop", { s3Addressing: "virtual" }, /--s3-addressing path/],
  ])("%s with %j is rejected without echoing a secret", (location, options, reason) => {
    const open = () => target(location, { s3Endpoint: LOCAL, ...options });
    expect(open).toThrow(reason);
    expect(open).not.toThrow(/SECRET(?!_)/);
  });

  test("a CA file without certificates stops the command", () => {
    const authorities = (s3Ca: string) => () => authoritiesOf({ s3Ca }, {}, readProfile({}, undefined));
    expect(authorities(join(work, "none.pem"))).toThrow(/--s3-ca: file .* does not exist/);
    fs.writeFileSync(join(work, "empty.pem"), "");
    expect(authorities(join(work, "empty.pem"))).toThrow(/contains no PEM certificate/);
  });
});

describe("credentials", () => {
  const section = (name: string, id: string) =>
    `[${name}]\naws_access_key_id = ${id}\naws_secret_access_key = a/b+c#d=\n`;
  const KEYS = { AWS_ACCESS_KEY_ID: "variable\n", AWS_SECRET_ACCESS_KEY: "s" };
  const ROLE = { AWS_WEB_IDENTITY_TOKEN_FILE: "token", AWS_ROLE_ARN: "arn:r", AWS_ENDPOINT_URL_STS: LOCAL };

  test("come from --s3-profile, else keys in variables, else a token, else the profile", () => {
    const files = home({
      credentials: section("default", "usual") + section("b", "b"),
      config: section("profile c", "c"),
    });
    const found = [
      source({ ...files, ...KEYS, ...ROLE }, "c"),
      source({ ...files, ...KEYS, ...ROLE, AWS_PROFILE: "b" }),
      source({ ...files, ...ROLE, AWS_PROFILE: "b" }),
      source({ ...files, AWS_PROFILE: "b" }),
      source({ AWS_SHARED_CREDENTIALS_FILE: `${files["HOME"]}/.aws/credentials` }),
    ];
    expect(found.map((one) => (one.kind === "keys" ? one.keys.accessKeyId : one.from))).toEqual([
      "c",
      "variable",
      "role arn:r",
      "b",
      "usual",
    ]);
  });

  const plain = section("default", "id");
  test.each([
    ["with CRLF and a byte-order mark", `\ufeff${plain.replaceAll("\n", "\r\n")}`],
    ["in UTF-16", Buffer.from(`\ufeff${plain}`, "utf16le")],
    ["with comments", `# ours\n${plain.replaceAll("\n", " ; note\n\n")}`],
    ["indented", plain.replace(/^/gm, "\t")],
    ["with quotes and capitals", `[ default ]\nAWS_ACCESS_KEY_ID="id"\nAWS_SECRET_ACCESS_KEY='a/b+c#d='`],
    ["with an empty value", plain.replace("\n", "\naws_session_token =\n")],
  ])("are read from a file %s", (_, credentials) =>
    expect(source(home({ credentials }))).toMatchObject({
      keys: { accessKeyId: "id", secretAccessKey: "a/b+c#d=", sessionToken: null },
    }),
  );

  test.each<[string, () => Environment, RegExp]>([
    ["none", () => home({}), /no credentials for S3: set AWS_ACCESS_KEY_ID/],
    [
      "half a pair",
      () => ({ ...home({ credentials: plain }), AWS_ACCESS_KEY_ID: "id" }),
      /AWS_SECRET_ACCESS_KEY is missing/,
    ],
    ["a wrapped token", () => ({ ...KEYS, AWS_SESSION_TOKEN: "a\nb" }), /a line break/],
    [
      "an unknown profile",
      () => ({ ...home({ credentials: plain }), AWS_PROFILE: "b" }),
      /profile not found: no \[b\] in/,
    ],
    [
      "a role to assume",
      () => home({ credentials: plain, config: "[default]\nrole_arn=arn:r" }),
      /uses role_arn.*export-credentials/,
    ],
    ["a token without a role", () => ({ ...ROLE, AWS_ROLE_ARN: "" }), /requires a role/],
    [
      "a token that would go to Amazon's S3",
      () => ({ ...ROLE, AWS_ENDPOINT_URL_STS: "", AWS_ENDPOINT_URL: "https://s3.eu-north-1.amazonaws.com" }),
      /missing AWS_ENDPOINT_URL_STS/,
    ],
    ["a token without a server", () => ({ ...ROLE, AWS_ENDPOINT_URL_STS: "" }), /missing AWS_ENDPOINT_URL_STS/],
    ["a folder for a file", () => ({ AWS_SHARED_CREDENTIALS_FILE: work }), /is a directory/],
  ])("%s: the error says what to do", (_, environment, reason) => expect(() => source(environment())).toThrow(reason));
});
