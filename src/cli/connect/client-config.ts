/**
 * Reads the `--command-config` file, in the format of Kafka's own tools or of kcat.
 *
 *   security.protocol=SASL_SSL
 *   sasl.mechanism=SCRAM-SHA-512
 *   sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \
 *     username="alice" password="secret";
 *   ssl.truststore.location=ca.pem
 *
 * Unsupported settings are rejected if ignoring them would make the connection less secure.
 */
import { loadClientSettings, resolveClientSettings } from "../../node/load-settings.js";
import type { Properties } from "../../node/properties.js";
import { tlsIdentity } from "../../node/security/listener-tls-settings.js";
import { decodeText } from "../../platform/base/detect-text-encoding.js";
import { readInputFile } from "../../platform/host/disk/read-user-file.js";
import { absolutePath } from "../../platform/host/process/args-env-stdio.js";
import { type LoginModule, readJaas } from "../../protocol/security/jaas.js";
import type { SaslLogin } from "../../protocol/security/sasl-client.js";
import { SCRAM_MECHANISMS } from "../../protocol/security/scram.js";
import { UsageError } from "../../client/cluster/errors.js";
import { SettingsError } from "../../node/settings.js";
import { addressText } from "../../platform/world/host-port-format.js";
import { addresses } from "../../tools/common/parse-option-values.js";
import { UNSUPPORTED_TLS, unusedNames } from "./client-setting-categories.js";
import { type ClientSettings, readClientProperties, tlsValue, withJavaNames } from "./librdkafka-config-translation.js";
import { isNodeFile, nodeFile } from "./options-from-node-config.js";
import type { Address, ClientSecurity } from "../../client/cluster/kafka-client.js";

type Environment = Readonly<Record<string, string | undefined>>;

const PROTOCOLS = ["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"] as const;
/** Settings that name Java classes for authentication or encryption, which Kontiki cannot load. */
const FOREIGN = [
  "sasl.client.callback.handler.class",
  "security.providers",
  "ssl.engine.factory.class",
  "ssl.provider",
] as const;

/** No error of this module contains a secret. */
export interface ClientFile extends ClientSettings {
  /** The file has no settings, for example because the program that writes it has failed. */
  readonly isEmpty?: boolean;
  /**
   * Returns the brokers in the file, or `fallback` if it has none.
   * @throws UsageError if they are ambiguous or malformed
   */
  bootstrap(fallback: string): string;
  /** @throws UsageError, SettingsError */
  security(bootstrap: readonly Address[]): ClientSecurity;
}

/** Only names that look like settings are printed. Others may be secrets, such as a password on its own line. */
const PRINTABLE_NAME = /^[a-z]+([._-][a-z]+)+$/i;

/**
 * @param given a client configuration file, or a comma-separated list of a node's configuration files
 * @throws UsageError, SettingsError
 */
export function readClientFile(given: string, environment: Environment): ClientFile {
  const files = given.split(",").map((one) => one.trim());
  const [file = ""] = files;
  let lines: ReadonlyMap<string, number> = new Map();
  const parse = (text: string) => {
    const properties = readClientProperties(text);
    lines = properties.lines;
    return properties;
  };
  const { values, spelling } = withJavaNames(loadClientSettings(file, environment, parse));
  if (isNodeFile(values, files.length)) return { values: new Map(), spelling, ...nodeFile(files, environment) };
  if (files.length > 1) throw new UsageError(`${file} is a client's file, which cannot be combined with other files`);
  return clientFileOf(file, { values, spelling }, lines);
}

/** Like `readClientFile`, for a client's file that has been read. */
export function parseClientFile(file: string, { values, lines }: Properties, environment: Environment): ClientFile {
  return clientFileOf(file, withJavaNames(resolveClientSettings(file, values, environment)), lines);
}

function clientFileOf(file: string, { values, spelling }: ClientSettings, lines: Properties["lines"]): ClientFile {
  const isPrintable = (name: string) => PRINTABLE_NAME.test(name) || name === "acks" || name === "partitioner";
  const settings = {
    values,
    spelling: (name: string) => (isPrintable(name) ? spelling(name) : `line ${lines.get(name)}`),
  };
  return {
    ...settings,
    isEmpty: values.size === 0,
    bootstrap: (fallback) => serversOf(file, settings) ?? fallback,
    security: () => securityOfClient(file, settings),
  };
}

/** @throws UsageError, SettingsError */
export function readClientConfig(
  given: string,
  environment: Environment,
  bootstrap: readonly Address[],
): ClientSecurity {
  return readClientFile(given, environment).security(bootstrap);
}

/** Finds a misspelled setting, or one in the format of Spring, a shell or JSON. @param pattern matches `name=value` */
function strayName(values: ClientSettings["values"], pattern: RegExp): string | undefined {
  const empty = [...values.keys()].filter((name) => values.get(name) === ""); // such as the key of a YAML list
  return [...unusedNames(values), ...empty].find((name) => pattern.test(`${name}=${values.get(name)}`));
}

function serversOf(file: string, { values, spelling }: ClientSettings): string | null {
  const servers = values.get("bootstrap.servers");
  const unclear = (name: string) =>
    new UsageError(
      `${file}: cannot determine the cluster from ${spelling(name)}: replace it with bootstrap.servers=HOST:PORT,... without quotes or comments, or specify the brokers on the command line`,
    );
  if (servers === undefined) {
    const stray = strayName(values, /bootstrap.?server|brokers\W*=|[=,][\w.-]+:\d{4,5}$/i);
    if (stray !== undefined) throw unclear(stray);
    return null;
  }
  if (values.has("metadata.broker.list"))
    throw new UsageError(`${file}: bootstrap.servers and metadata.broker.list differ: remove one of them`);
  if (/["'#$<{\\]/.test(servers)) throw unclear("bootstrap.servers");
  try {
    return addresses(servers).map(addressText).join(",");
  } catch (error) {
    throw error instanceof UsageError ? unclear("bootstrap.servers") : error;
  }
}

function securityOfClient(file: string, settings: ClientSettings): ClientSecurity {
  const { values } = settings;
  const value = (name: string): string | null => values.get(name) || null;
  const wrong = (text: string): UsageError => new UsageError(`${file}: ${text}`);
  const foreign = FOREIGN.find((name) => value(name) !== null);
  if (foreign !== undefined)
    throw wrong(`${foreign} names a Java class, which Kontiki cannot load: remove the setting`);
  const request = strayName(values, /security.?protocol\W+(ssl|sasl)|=\W*(ssl|sasl_ssl|sasl_plaintext)\W*$/i);
  if (value("security.protocol") === null && request !== undefined)
    throw wrong(
      `${settings.spelling(request)} appears to request TLS or SASL, but is not a client setting: set security.protocol`,
    );
  if (value("topic.blacklist") !== null) throw wrong("topic.blacklist is not supported: remove the setting");
  const wanted = value("security.protocol") ?? "PLAINTEXT";
  const protocol = PROTOCOLS.find((one) => one === wanted.toUpperCase());
  if (protocol === undefined) throw wrong(`security.protocol=${wanted} is not one of ${PROTOCOLS.join(", ")}`);
  return {
    file,
    tls: protocol.endsWith("SSL") ? tlsOf(settings, wrong) : null,
    sasl: protocol.startsWith("SASL_") ? readLogin(value, wrong) : null,
  };
}

function tlsOf(settings: ClientSettings, wrong: Wrong): ClientSecurity["tls"] {
  const unsupported = unusedNames(settings.values).find((name) => UNSUPPORTED_TLS.test(name));
  if (unsupported !== undefined)
    throw wrong(`${unsupported} is not supported: remove the setting to connect without this restriction`);
  try {
    return tlsIdentity((name) => tlsValue(settings, name));
  } catch (error) {
    if (!(error instanceof SettingsError)) throw error;
    const message = error.message.replace(/\bssl(\.[a-z]+)+/g, (name) => settings.spelling(name));
    const isRelative = /: file (?![/\\~]|\w:).* does not exist$/.test(message);
    const advice = "; paths are relative to the working directory, not to the client file: use an absolute path";
    throw new SettingsError(isRelative ? message + advice : message);
  }
}

/** Returns the SASL user, or null if there is none or the login is incomplete. Reads no certificates. */
export function userOf({ values }: ClientSettings): string | null {
  if (!/^SASL_/i.test(values.get("security.protocol") ?? "")) return null;
  try {
    const login = readLogin(
      (name) => values.get(name) || null,
      (text) => new UsageError(text),
    );
    return "user" in login ? login.user : null;
  } catch (error) {
    if (error instanceof UsageError) return null;
    throw error;
  }
}

type Value = (name: string) => string | null;
type Wrong = (text: string) => UsageError;

const MODULES: Readonly<Record<SaslLogin["mechanism"], string>> = {
  PLAIN: "PlainLoginModule",
  "SCRAM-SHA-256": "ScramLoginModule",
  "SCRAM-SHA-512": "ScramLoginModule",
  OAUTHBEARER: "OAuthBearerLoginModule",
};
const MECHANISMS = ["PLAIN", ...SCRAM_MECHANISMS, "OAUTHBEARER"] as const;

function readLogin(value: Value, wrong: Wrong): SaslLogin {
  // As in a node's configuration.
  const [name, password] = [value("kontiki.admin.user"), value("kontiki.admin.password")];
  const isAdministrator = name !== null && password !== null && value("sasl.jaas.config") === null;
  const given = value("sasl.mechanism") ?? (isAdministrator ? "SCRAM-SHA-512" : null);
  const mechanism = MECHANISMS.find((one) => one === given);
  if (mechanism === undefined)
    throw wrong(
      given === null
        ? `sasl.mechanism is missing: add one of ${MECHANISMS.join(", ")}`
        : `sasl.mechanism=${given} is not supported; use one of ${MECHANISMS.join(", ")}`,
    );
  if (isAdministrator && mechanism !== "OAUTHBEARER") return { mechanism, user: name, password };
  const text = value("sasl.jaas.config");
  if (text === null) {
    if (mechanism === "OAUTHBEARER") return bearer({ options: new Map() }, value, wrong);
    const [user, secret] = [value("sasl.username"), value("sasl.password")];
    if (user !== null && secret !== null) return { mechanism, user, password: secret };
    throw wrong(
      "sasl.jaas.config is missing: add it with the user name and password, or set both sasl.username and sasl.password",
    );
  }
  const modules = readJaas(text);
  if ("wrong" in modules) throw wrong(`sasl.jaas.config: ${modules.wrong}`);
  const own = modules.find(({ name }) => name === MODULES[mechanism]);
  if (own === undefined)
    throw wrong(
      `sasl.jaas.config is for ${modules[0]?.name}, but sasl.mechanism=${mechanism} requires ${MODULES[mechanism]}`,
    );
  if (mechanism === "OAUTHBEARER") return bearer(own, value, wrong);
  if (own.options.get("tokenauth") === "true") throw wrong("sasl.jaas.config: delegation tokens are not supported");
  const option = (name: string): string => {
    const found = own.options.get(name);
    if (found === undefined) throw wrong(`sasl.jaas.config: ${name}="..." is missing`);
    return found;
  };
  return { mechanism, user: option("username"), password: option("password") };
}

const TOKEN_URL = "sasl.oauthbearer.token.endpoint.url";

/**
 * Takes the token from `token="..."` in the login module, or from the file in `sasl.oauthbearer.token.endpoint.url`.
 * Options that begin with `extension_` are sent as SASL extensions.
 */
function bearer({ options }: Pick<LoginModule, "options">, value: Value, wrong: Wrong): SaslLogin {
  const extensions = new Map(
    [...options].flatMap(([name, text]) => (/^extension_./.test(name) ? [[name.slice(10), text] as const] : [])),
  );
  const token = options.get("token");
  if (token !== undefined) return { mechanism: "OAUTHBEARER", token: () => token, extensions };
  const url = value(TOKEN_URL);
  const path = /^file:(?:\/\/)?(\/.*)$/.exec(url ?? "")?.[1];
  if (path === undefined)
    throw wrong(
      `tokens are not fetched over HTTP${url === null ? "" : ` from ${url}`}: save the token in a file, and set ${TOKEN_URL}=file:///path`,
    );
  const file = absolutePath(decodeURIComponent(path));
  return {
    mechanism: "OAUTHBEARER",
    token() {
      const found = readInputFile(file);
      if ("wrong" in found) throw wrong(`${TOKEN_URL}: ${found.wrong}`);
      return decodeText(found).text.trim();
    },
    extensions,
  };
}
