/**
 * Reads the file of `--command-config`, in the format of Kafka's own tools.
 *
 *   security.protocol=SASL_SSL
 *   sasl.mechanism=SCRAM-SHA-512
 *   sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="alice" password="secret";
 *   ssl.truststore.location=ca.pem
 *
 * Settings that are not supported here are refused if the connection would be less secure without them, and ignored otherwise.
 */
import { loadClientSettings } from "../../node/load-settings.js";
import { tlsIdentity } from "../../node/security/tls-security.js";
import { decodeText } from "../../platform/base/text-file.js";
import { readInputFile } from "../../platform/host/disk/input-file.js";
import { absolutePath } from "../../platform/host/process/process.js";
import { type LoginModule, readJaas } from "../../protocol/security/jaas.js";
import type { SaslLogin } from "../../protocol/security/sasl-client.js";
import { SCRAM_MECHANISMS } from "../../protocol/security/scram.js";
import { UsageError } from "../../client/cluster/errors.js";
import { isNodeFile, securityOfNode } from "./node-settings.js";
import type { Address, ClientSecurity } from "../../client/cluster/kafka-client.js";

type Environment = Readonly<Record<string, string | undefined>>;

const PROTOCOLS = ["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"] as const;
/** Java classes that would take part in the login or the encryption. */
const FOREIGN = [
  "sasl.client.callback.handler.class",
  "security.providers",
  "ssl.engine.factory.class",
  "ssl.provider",
] as const;

/**
 * @param given     a client's file, or the settings of a node, whose files are separated by commas
 * @param bootstrap the addresses of --bootstrap
 * @throws UsageError, SettingsError; neither holds a secret
 */
export function readClientConfig(
  given: string,
  environment: Environment,
  bootstrap: readonly Address[],
): ClientSecurity {
  const files = given.split(",").map((one) => one.trim());
  const [file = ""] = files;
  const values = loadClientSettings(file, environment);
  if (files.length > 1 || isNodeFile(values)) return securityOfNode(files, environment, bootstrap);
  return securityOfClient(file, values);
}

function securityOfClient(file: string, values: ReadonlyMap<string, string>): ClientSecurity {
  const value = (name: string): string | null => values.get(name)?.trim() || null;
  const wrong = (text: string): UsageError => new UsageError(`${file}: ${text}`);
  const foreign = FOREIGN.find((name) => value(name) !== null);
  if (foreign !== undefined)
    throw wrong(`${foreign} names a Java class, which Kontiki cannot load: remove the setting`);
  const wanted = value("security.protocol") ?? "PLAINTEXT";
  const protocol = PROTOCOLS.find((one) => one === wanted.toUpperCase());
  if (protocol === undefined) throw wrong(`security.protocol=${wanted} is not one of ${PROTOCOLS.join(", ")}`);
  return {
    file,
    tls: protocol.endsWith("SSL") ? tlsIdentity((name) => values.get(name) ?? null) : null,
    sasl: protocol.startsWith("SASL_") ? readLogin(value, wrong) : null,
  };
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
  const [name, password] = [value("kontiki.admin.user"), value("kontiki.admin.password")]; // as in a node's settings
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
  if (text === null) throw wrong("sasl.jaas.config is missing: add it with the user name and password");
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

/** `token="..."` in the login module, or the file named by Kafka's own setting. Options that begin with `extension_` are sent as extensions. */
function bearer({ options }: LoginModule, value: Value, wrong: Wrong): SaslLogin {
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
