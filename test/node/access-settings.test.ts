/** The authorizer's settings either take effect or prevent startup. */
import { expect, test } from "vitest";
import { accessConfig } from "../../src/node/security/authorizer-settings.js";
import { readSettings } from "../../src/node/settings.js";

const STANDARD = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
const read = (given: { readonly [name: string]: string }) =>
  accessConfig(readSettings(new Map(Object.entries(given))).settings);

test("without an authorizer everything is allowed", () => {
  expect(read({})).toBeNull();
  expect(read({ "super.users": "User:a", "allow.everyone.if.no.acl.found": "true" })).toBeNull();
});

test("both of Kafka's authorizer classes select the same rules", () => {
  const users = { "super.users": "User:admin;User:CN=a,O=b" };
  const superUsers = new Set(["User:admin", "User:CN=a,O=b"]);
  expect(read({ "authorizer.class.name": STANDARD, ...users })).toEqual({ superUsers, allowsUnruled: false });
  const older = { "authorizer.class.name": "kafka.security.authorizer.AclAuthorizer" };
  expect(read({ ...older, ...users, "allow.everyone.if.no.acl.found": "TRUE" })).toEqual({
    superUsers,
    allowsUnruled: true,
  });
});

test.each([
  [{ "authorizer.class.name": "com.example.Ranger" }, "authorizer.class.name: com.example.Ranger is a Java class"],
  [{ "authorizer.class.name": STANDARD, "super.users": "User:a,admin;b" }, "super.users: b is not a principal"],
  [{ "allow.everyone.if.no.acl.found": "false" }, "has no effect without an authorizer"],
])("a setting that cannot take effect prevents startup: %j", (given, message) =>
  expect(() => read(given)).toThrow(message),
);
