/** The expected names are Kafka 4.3.1's results for the same rules. */
import { describe, expect, test } from "vitest";
import { certificateNames, readPrincipalRules } from "../../../src/protocol/security/principal-mapping.js";

const FULL = "RULE:^CN=(.*?),OU=(.*?),O=(.*?),L=(.*?),ST=(.*?),C=(.*?)$/$1@$2/L,DEFAULT";

describe("ssl.principal.mapping.rules", () => {
  test.each([
    ["DEFAULT", "CN=a,O=b", "CN=a,O=b"],
    [",DEFAULT,,", "O=a", "O=a"],
    ["RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/", "CN=kafka,OU=ServiceUsers,O=x", "kafka"],
    [FULL, "CN=Ann,OU=Adm,O=x,L=y,ST=z,C=DE", "ann@adm"],
    [FULL, "CN=Ann,OU=Adm", "CN=Ann,OU=Adm"],
    ["RULE:^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$/$1/L", "O=x,CN=Bob.Q,C=d", "bob.q"],
    ["RULE:^CN=(.*?),.*$/$1/U", "CN=bob,C=d", "BOB"],
    ["RULE:CN=a/x/", "CN=a,O=b", null],
    ["RULE:^CN=(.*?),.*$/$1/,RULE:^O=(.*)$/o-$1/", "O=q", "o-q"],
    [" RULE:^CN=(.*),O=(.*)$/$2,$1/L  ", "CN=A,O=B", "b,a"],
    ["RULE:^CN=(\\w+)\\/x,.*$/$1\\/y/", "CN=ab/x,O=1", "ab/y"],
    ["RULE:.*/x/", "abc", "xx"],
    ["RULE:x*?/y/", "xxx", "yxyxyxy"],
    ["RULE:(a)|b/$1$0$2/", "b", "b$2"],
    ["RULE:^(.*)$/$12/", "abc", "abc2"],
    ["RULE:^(.*)$/\\$1 $1/", "abc", "$1 abc"],
    ["RULE:^CN=(?<n>.*)$/${n}/", "CN=a", "a"],
    ["RULE:^(?i)cn=(.*)$/$1/", "CN=a", "a"],
    ["RULE:\\p{Upper}+=(.*)/$1/", "CN=a", "a"],
    ["RULE:(a|ab)(c|bcd)?/$1:$2/", "abcd", "a:bcd"],
    ["RULE:((a{2}|b){1,3}?)(.*)/$1-$3/", "aabaa", "aa-baa"],
    ["RULE:CN=([^,]+), ?O=[\\w .-]+/$1/", "CN=Zoë 😀,O=a.b c-d", "Zoë 😀"],
  ])("%s maps %s to %s", (rules, subject, name) => {
    expect(readPrincipalRules(rules).nameOf(subject)).toBe(name);
  });

  test.each([
    ["", "use DEFAULT"],
    ["RULE:^CN=(.*)$/$1/X", "is neither RULE:"],
    ["RULE:^CN=(.*)$/$1", "is neither RULE:"],
    ["rule:^CN=(.*)$/$1/", "is neither RULE:"],
    ["RULE:^CN=([/$1/", "unexpected end"],
    ["RULE:(a/$1/", "missing )"],
    ["RULE:(a)\\1/$1/", "back references"],
    ["RULE:(?=a)a/x/", "lookahead"],
    ["RULE:a/${n}/", "group n does not exist"],
  ])("%j is rejected: %s", (rules, told) => {
    expect(() => readPrincipalRules(rules)).toThrow(told);
  });

  test.each([
    [String.raw`RULE:^CN=(\p{IsAlphabetic}+)\Z/$1/`, "CN=Zoë", "Zoë"],
    [String.raw`RULE:^CN=(Zo\u00eb)$/$1/`, "CN=Zoë", "Zoë"],
    ["RULE:^CN=([^,]{1,1024})$/$1/", "CN=a", "a"],
    ["RULE:^C(.*?)+[^,]*?$/$1/", "CN=a", "N"], // Java captures nothing here, but ACLs may be stored for this name
  ])("%s, which RE2 rejects or interprets differently, maps %s as released builds did: %s", (rules, subject, name) => {
    expect(readPrincipalRules(rules).nameOf(subject)).toBe(name);
  });

  test("a name crafted to cause backtracking is mapped as quickly as any other", () => {
    // A backtracking engine would take exponential time on this pattern.
    const { nameOf } = readPrincipalRules("RULE:^CN=((a+)+)+,(.*,)*(.*,)*(.*,)*x$/$1/");
    expect(nameOf(`CN=${"a".repeat(1_000)}${",".repeat(500)}`)).toBe(null);
  });
});

test.each([
  ["DEFAULT", "CN=a,O=b", { name: "CN=a,O=b" }],
  [
    "DEFAULT",
    String.raw`CN=a\=b\,\\,O=\==`,
    { name: String.raw`CN=a\=b\,\\,O=\==`, formerName: String.raw`CN=a=b\,\\,O===` },
  ],
  ["RULE:^CN=(.*?),.*$/$1/", String.raw`CN=a\=b,O=c`, { name: String.raw`a\=b`, formerName: "a=b" }],
  ["RULE:^CN=(.*?),.*$/$1/", String.raw`CN=a,O=b\=c`, { name: "a" }],
  ["RULE:^CN=(\\w+=\\w+)$/$1/", String.raw`CN=a\=b`, { name: "a=b" }],
  ["RULE:^O=.*$/x/", String.raw`CN=a\=b`, null],
])("%s maps the certificate of %s to both its Kafka name and its name in earlier builds", (rules, subject, names) => {
  expect(certificateNames(readPrincipalRules(rules), subject)).toEqual(names);
});
