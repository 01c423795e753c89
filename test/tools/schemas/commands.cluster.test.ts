/**
 * The commands as a user types them: with the cluster's registry, with a registry given by URL, and without a registry.
 */
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { startTestCluster } from "../../../src/testing.js";
import { registryAddress } from "../../../src/tools/schemas/http-transport.js";
import { Authority } from "../../protocol/security/certificates.js";
import { commandIn, typed } from "../backup/shell.js";
import { folderWith, record, SHOP } from "./stage.js";

const VALUE = '{"id":9007199254740993,"price":{"cents":5}}';
const FILE = "topics: {orders: {}}\nschemas: {orders-value: avro/order.avsc}\n";

test("a file's schemas load into a test cluster with ACLs, and decode records with or without --registry", async () => {
  const path = folderWith({
    ...SHOP,
    "cluster.yaml": `${FILE}acls: [{allow: shop, topic: "*", operations: [all]}, {allow: shop, cluster: true, operations: [all]}]`,
    "next.yaml": "topics: {more: {}}\nschemas: {orders-value: next.avsc}\n",
    "next.avsc": record("Order", { id: "long", note: "string" }),
    login: "security.protocol=SASL_PLAINTEXT\nkontiki.admin.user=shop\nkontiki.admin.password=s/cret\n",
  });
  const kafka = await startTestCluster({ from: path("cluster.yaml"), nodes: 3, users: { shop: "s/cret" } });
  onTestFinished(kafka.close);
  await kafka.reset();
  const run = (line: string) => typed(`cd ${path("")}; ${line}`, kafka, { KONTIKI_COMMAND_CONFIG: "login" });

  expect(await run(`printf '%s\\n' '${VALUE}' '{"id":1}' | kontiki produce orders --schema`)).toMatchObject({
    code: 1,
    said: expect.stringMatching(/line 2 has a value that does not match .*price/) as string,
  });
  const named = `--registry ${kafka.registry.replace("//", "//shop:s%2Fcret@")}`;
  const [own, byUrl, refused, exported] = await Promise.all([
    run("kontiki consume orders --no-follow"),
    run(`kontiki consume orders --no-follow ${named}`),
    run("kontiki apply -f next.yaml"),
    run("kontiki export > out.yaml && cat out.yaml && kontiki apply -f out.yaml --check"),
  ]);
  expect([own.said, byUrl.said]).toEqual([`${VALUE}\n`, `${VALUE}\n`]);
  expect(refused.code).toBe(1);
  expect(refused.said).toMatch(/nothing was changed\nnext.yaml:2: subject orders-value: .*'note'/);
  await expect(kafka.partitions("more")).rejects.toThrow();
  expect(exported).toMatchObject({ code: 0, said: expect.stringContaining("  shop.Money:\n") as string });
  expect(exported.said).not.toMatch(/_schemas|Test:from/);
});

test("a file or a topic in place of a subject, and JSON on several lines, get advice that works", async () => {
  const path = folderWith({ "order.avsc": record("Order", { id: "long" }), "pretty.json": '{\n  "id": 7\n}\n' });
  const kafka = await startTestCluster({ schemas: true, topics: { orders: {} } });
  onTestFinished(kafka.close);
  const run = async (line: string) => (await typed(`cd ${path("")}; ${line}`, kafka)).said;
  const [file, topic, order] = await Promise.all([
    run("kontiki produce orders --schema order.avsc"),
    run("kontiki schemas add orders order.avsc"),
    run("kontiki produce --schema orders"),
  ]);
  expect(topic).toContain("under the subject orders-value");
  expect(order).toContain("the word after --schema was parsed as the option's value");
  expect(await run(commandIn(file))).toBe("added version 1 of orders-value, with id 1\n");
  const [lines] = await Promise.all([
    run("kontiki produce orders --schema < pretty.json"),
    run("kontiki produce orders --schema --file - < pretty.json"),
  ]);
  expect(lines).toContain("--file - for standard input");
  expect(await kafka.records("orders")).toHaveLength(1);
});

test("without a registry a file with schemas changes nothing, and the error says what to do", async () => {
  const path = folderWith({ ...SHOP, "cluster.yaml": FILE });
  await expect(startTestCluster({ from: path("cluster.yaml"), schemas: false })).rejects.toThrow("require a registry");
  const kafka = await startTestCluster({});
  onTestFinished(kafka.close);
  const { code, said } = await typed(`kontiki apply -f ${path("cluster.yaml")}`, kafka);
  expect([code, said]).toEqual([1, expect.stringMatching(/cluster.yaml:2: .*kontiki.schemas.listener.*--registry/)]);
  await expect(kafka.partitions("orders")).rejects.toThrow();
});

test("a TLS registry gets credentials only once it is trusted, and no message contains them", async () => {
  const authority = Authority.create();
  const { key, chain } = authority.issue();
  const seen: string[] = [];
  const server = createServer({ key, cert: chain }, ({ url, headers }, response) => {
    seen.push(`${url} ${headers.authorization}`);
    response.writeHead(401).end();
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void server.close());
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}/api`;
  const run = (more: string) =>
    typed(
      `kontiki schemas list ${more}`,
      { bootstrap: [url.slice(8, -4)] },
      { KONTIKI_REGISTRY: url.replace("//", "//a:secret@") },
    );
  const ca = folderWith({ ca: authority.certificate })("ca");
  const [untrusted, trusted] = await Promise.all([run(""), run(`--registry-ca ${ca}`)]);
  expect(untrusted.said).toMatch(/^kontiki: https:..127.* untrusted CA: .* --registry-ca FILE\n$/);
  expect(trusted).toEqual({ code: 1, said: `kontiki: ${url} rejected the credentials\n` });
  expect(seen).toEqual([`/api/subjects Basic ${btoa("a:secret")}`]);
});

test("credentials come from the URL or a variable, and an invalid URL is not echoed", () => {
  const login = (url: string, environment = {}) => registryAddress(url, environment).authorization;
  expect(login("http://h", { KONTIKI_REGISTRY_LOGIN: "a:b:c" })).toBe(`Basic ${btoa("a:b:c")}`);
  expect(login("http://h", { KONTIKI_REGISTRY_TOKEN: "t\n" })).toBe("Bearer t");
  expect(login("http://a:b@c@h/", { KONTIKI_REGISTRY_TOKEN: "t" })).toBe(`Basic ${btoa("a:b@c")}`);
  for (const url of [
    "a:secret@h",
    "http://a:12/secret@h",
    "http://a:secret#@h",
    "http://a:secret%@h",
    "ftp://a:secret@h",
  ])
    expect(() => login(url)).toThrow(/^--registry: (?!.*secret)/);
});
