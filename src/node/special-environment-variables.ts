/**
 * Handles environment variables that are not plain settings: variables that container images translate to settings,
 * Java options, and unknown names.
 */
import { readTextFile } from "../platform/host/process/args-env-stdio.js";
import { META_PROPERTIES, metaValues } from "../broker/log/directory/meta-properties.js";
import type { EnvironmentSetting } from "./properties.js";
import { withAllowedUrls } from "./security/oauth-allowed-urls.js";
import { withImageStores } from "./security/container-keystores.js";
import { withJaasFile } from "./security/jaas-file.js";
import { ownProtocols } from "./security/listener-security.js";
import { asksForCertificates, isAboutSafety } from "./unknown-setting-classification.js";
import { SettingsError, type Settings, type SettingsReport } from "./settings.js";

/**
 * @param others the variables that are not settings
 * @throws SettingsError if a new node would be less secure than these variables request
 */
export function withEnvironment(
  settings: Settings,
  environment: Readonly<Record<string, string | undefined>>,
  others: readonly EnvironmentSetting[],
): SettingsReport {
  const java = javaProperties(environment["KAFKA_OPTS"] ?? "");
  const stores = withImageStores(settings, environment);
  const jaas = withJaasFile(withAllowedUrls(stores.settings, java), java);
  return {
    settings: jaas.settings,
    warnings: [...stores.warnings, ...jaas.warnings, ...javaWarnings(java), ...findProblems(jaas.settings, others)],
    warningCodes: jaas.warningCodes,
  };
}

/** Kafka's start scripts use these variables, and so does this node. */
const KNOWN = /^KAFKA_SSL_(KEY|KEYSTORE|TRUSTSTORE)_(FILENAME|CREDENTIALS)$/;

function findProblems(settings: Settings, others: readonly EnvironmentSetting[]): readonly string[] {
  const asking = others.find(({ name, value }) => asksForCertificates(name, value));
  const unmet =
    asking === undefined || !letsAllIn(settings)
      ? null
      : `${asking.variable}=${asking.value}: unknown setting, so clients can connect without a certificate: use KAFKA_SSL_CLIENT_AUTH=required instead`;
  if (unmet !== null && !hasRun(settings)) throw new SettingsError(unmet);
  const ignored = others.filter(
    (setting) => isAboutSafety(setting.name) && !KNOWN.test(setting.variable) && (unmet === null || setting !== asking),
  );
  return [
    ...(unmet === null ? [] : [unmet]),
    ...(ignored.length === 0
      ? []
      : [`${ignored.map((setting) => setting.variable).join(", ")}: not a setting, ignored`]),
  ];
}

/**
 * Whether this node already belongs to a cluster. Such a node only gets a warning, because earlier versions allowed
 * this configuration and an upgrade must not stop the node.
 */
function hasRun(settings: Settings): boolean {
  const directories = settings.list(settings.has("log.dirs") ? "log.dirs" : "log.dir");
  const clusterOf = (directory: string) => {
    try {
      return metaValues(readTextFile(`${directory}/${META_PROPERTIES}`) ?? "").get("cluster.id");
    } catch {
      return undefined; // a failed disk is reported later during startup
    }
  };
  return directories.some((directory) => (clusterOf(directory) ?? "") !== "");
}

/** Whether any SSL client listener, without SASL, does not ask for client certificates. */
function letsAllIn(settings: Settings): boolean {
  const controllers = settings.list("controller.listener.names").map((name) => name.toUpperCase());
  return [...ownProtocols(settings)].some(
    ([name, protocol]) =>
      protocol === "SSL" && !controllers.includes(name) && settings.of(name).text("ssl.client.auth") === "none",
  );
}

// Apache Kafka's start scripts take options for Java from `KAFKA_OPTS`: `-Dname=value`, which may be quoted.

const OPTION = /(?:[^\s"']|"[^"]*"|'[^']*'|["'])+/g;

export function javaProperties(options: string): ReadonlyMap<string, string> {
  const properties = new Map<string, string>();
  for (const [quoted] of options.matchAll(OPTION)) {
    const [, name, value = ""] = /^-D([^=]+)(?:=([^]*))?$/.exec(quoted.replace(/["']/g, "")) ?? [];
    if (name !== undefined) properties.set(name, value);
  }
  return properties;
}

/** Security-related Java options, each with advice on its replacement. */
const INSTEAD: readonly (readonly [RegExp, string])[] = [
  [/^javax\.net\.ssl\.keyStore/, "configure the node's certificate with ssl.keystore.location"],
  [/^javax\.net\.ssl\.trustStore/, "set ssl.truststore.location to that file"],
  [/^java\.security\.krb5\./, "Kerberos is not supported; use SCRAM-SHA-512"],
  [/^(jdk\.tls|https|java\.security\.properties)/, "set ssl.enabled.protocols or ssl.cipher.suites"],
  [/^zookeeper\.(ssl|client\.secure)/, "TLS to ZooKeeper is not supported"],
];

/** A warning for each security option that has no effect here. */
function javaWarnings(properties: ReadonlyMap<string, string>): readonly string[] {
  return [...properties.keys()].flatMap((name) => {
    const instead = INSTEAD.find(([names]) => names.test(name))?.[1];
    return instead === undefined ? [] : [`KAFKA_OPTS: -D${name} has no effect in Kontiki: ${instead}`];
  });
}
