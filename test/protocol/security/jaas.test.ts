/** Parsing of real-world sasl.jaas.config values. Error messages must never include a configured value. */
import { expect, test } from "vitest";
import { readJaas } from "../../../src/protocol/security/jaas.js";

const PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule";

test.each([
  [`${PLAIN} required username="alice" password="alice-secret";`, { username: "alice", password: "alice-secret" }],
  [
    `  ${PLAIN}   required\n  username='alice'\n  password = "a;b = \\"c\\" \\\\ d" ;\n`,
    { username: "alice", password: 'a;b = "c" \\ d' },
  ],
  [`${PLAIN} REQUIRED username=alice password=12345;`, { username: "alice", password: "12345" }],
  [
    `PlainLoginModule required // who\n username="alice" /* and how */ password="x";`,
    { username: "alice", password: "x" },
  ],
  [`${PLAIN} required __proto__="x" user_constructor="y";`, { ["__proto__"]: "x", user_constructor: "y" }],
  [`${PLAIN} required;`, {}],
])("reads %s", (text, options) => {
  expect(readJaas(text)).toEqual([{ name: "PlainLoginModule", options: new Map(Object.entries(options)) }]);
});

test("reads several modules", () => {
  const text = `${PLAIN} required user_a="1"; org.apache.kafka.common.security.scram.ScramLoginModule required;`;
  expect(readJaas(text)).toEqual([
    { name: "PlainLoginModule", options: new Map([["user_a", "1"]]) },
    { name: "ScramLoginModule", options: new Map() },
  ]);
});

test.each([
  ["", "no login module is specified"],
  [";", "no login module is specified"],
  [`${PLAIN} required username="alice" password="s3cret"`, "the final semicolon is missing"],
  [`${PLAIN} required username="alice" password="s3cret;`, "a quote is not closed"],
  [`${PLAIN} username="alice" password="s3cret";`, 'the word "required" is missing after PlainLoginModule'],
  [`${PLAIN} required username="alice" "s3cret";`, 'option 2 of PlainLoginModule is not name="value"'],
  [`${PLAIN} required username= ;`, 'option 1 of PlainLoginModule is not name="value"'],
])("reports the error in <%s>", (text, wrong) => expect(readJaas(text)).toEqual({ wrong }));
