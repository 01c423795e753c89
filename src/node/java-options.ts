/** Options for Java in `KAFKA_OPTS`, as Apache Kafka's start scripts use it: `-Dname=value`, which may be quoted. */

const OPTION = /(?:[^\s"']|"[^"]*"|'[^']*'|["'])+/g;

export function javaProperties(options: string): ReadonlyMap<string, string> {
  const properties = new Map<string, string>();
  for (const [quoted] of options.matchAll(OPTION)) {
    const [, name, value = ""] = /^-D([^=]+)(?:=([^]*))?$/.exec(quoted.replace(/["']/g, "")) ?? [];
    if (name !== undefined) properties.set(name, value);
  }
  return properties;
}

/** Options about security, and what to use instead. */
const INSTEAD: readonly (readonly [RegExp, string])[] = [
  [/^javax\.net\.ssl\.keyStore/, "set the node's certificate by ssl.keystore.location"],
  [/^javax\.net\.ssl\.trustStore/, "set ssl.truststore.location to that file"],
  [/^java\.security\.krb5\./, "Kerberos is not supported; use SCRAM-SHA-512"],
  [/^(jdk\.tls|https|java\.security\.properties)/, "set ssl.enabled.protocols or ssl.cipher.suites"],
  [/^zookeeper\.(ssl|client\.secure)/, "TLS to ZooKeeper is not supported"],
];

/** A warning for each security option that has no effect here. */
export function javaWarnings(properties: ReadonlyMap<string, string>): readonly string[] {
  return [...properties.keys()].flatMap((name) => {
    const instead = INSTEAD.find(([names]) => names.test(name))?.[1];
    return instead === undefined ? [] : [`KAFKA_OPTS: -D${name} has no effect here: ${instead}`];
  });
}
