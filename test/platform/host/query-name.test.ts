/** Full Kubernetes service names are resolved with one absolute DNS query. All other names are queried unchanged. */
import { expect, test } from "vitest";
import { nameSettingsOf, queryNameFor } from "../../../src/platform/host/network/dns-search-domain-bypass.js";

const POD = nameSettingsOf({
  resolvConf: `nameserver 10.96.0.10
search shop.svc.cluster.local svc.cluster.local cluster.local corp.example.com
options ndots:5
`,
  hosts: `# Kubernetes-managed hosts file.
127.0.0.1\tlocalhost
10.244.1.7\tkafka-controller-0.kafka-nodes.shop.svc.cluster.local\tkafka-controller-0
`,
});

test.each([
  ["kafka-controller-1.kafka-nodes.shop.svc.cluster.local", "kafka-controller-1.kafka-nodes.shop.svc.cluster.local."],
  ["kafka-nodes.shop.svc.cluster.local", "kafka-nodes.shop.svc.cluster.local."],
  ["Kafka-Nodes.Shop.SVC.Cluster.Local", "Kafka-Nodes.Shop.SVC.Cluster.Local."],
  ["kafka-controller-0.kafka-nodes.shop.svc.cluster.local", "kafka-controller-0.kafka-nodes.shop.svc.cluster.local"],
  ["kafka", "kafka"],
  ["kafka.shop", "kafka.shop"],
  ["kafka.shop.svc", "kafka.shop.svc"],
  ["kafka.shop.svc.other.local", "kafka.shop.svc.other.local"],
  ["kafka.shop.svc.cluster.local.", "kafka.shop.svc.cluster.local."],
  ["broker-1.corp.example.com", "broker-1.corp.example.com"],
  ["localhost", "localhost"],
])("in a pod, %s is queried as %s", (name, question) => {
  expect(queryNameFor(name, () => POD)).toBe(question);
});

test("outside Kubernetes, every name is queried unchanged", () => {
  const none = nameSettingsOf({ resolvConf: "", hosts: "" });
  expect(queryNameFor("kafka-nodes.shop.svc.cluster.local", () => none)).toBe("kafka-nodes.shop.svc.cluster.local");
});

test("resolv.conf and hosts, which may be large, are read only for Kubernetes names", () => {
  const asked: string[] = [];
  for (const name of ["localhost", "broker-1.example.com", "kafka.shop.svc", "kafka.shop.svc.cluster.local"])
    queryNameFor(name, () => (asked.push(name), POD));
  expect(asked).toEqual(["kafka.shop.svc.cluster.local"]);
});

test("the last search line of resolv.conf applies, and comments are ignored", () => {
  const { searched } = nameSettingsOf({
    resolvConf: "search a.example\nsearch b.example. C.example # d.example\n; search e.example\n",
    hosts: "",
  });
  expect(searched).toEqual(["b.example", "c.example"]);
});
