/**
 * Supports the keystore variables of Apache's and Confluent's images, which name store files and password files in one
 * directory. They are translated to `ssl.keystore.location` and related settings, under the same conditions as in those
 * images' start scripts.
 */
import { decodeText } from "../../platform/base/detect-text-encoding.js";
import { readInputFile } from "../../platform/host/disk/read-user-file.js";
import { SettingsError, type Settings, type SettingsReport } from "../settings.js";
import type { BrokerSettingName } from "../../controller/metadata/broker-settings.js";
import { ownProtocols } from "./listener-security.js";

type Environment = Readonly<Record<string, string | undefined>>;

const DIRECTORY = "/etc/kafka/secrets";

interface Store {
  readonly setting: "ssl.keystore" | "ssl.truststore";
  readonly file: string;
  /** The password file variables, keyed by the setting that each is translated to. */
  readonly passwords: { readonly [name in BrokerSettingName]?: string };
}

const KEYS: Store = {
  setting: "ssl.keystore",
  file: "KAFKA_SSL_KEYSTORE_FILENAME",
  passwords: {
    "ssl.keystore.password": "KAFKA_SSL_KEYSTORE_CREDENTIALS",
    "ssl.key.password": "KAFKA_SSL_KEY_CREDENTIALS",
  },
};
const TRUSTED: Store = {
  setting: "ssl.truststore",
  file: "KAFKA_SSL_TRUSTSTORE_FILENAME",
  passwords: { "ssl.truststore.password": "KAFKA_SSL_TRUSTSTORE_CREDENTIALS" },
};

/** As in those images, the variables are ignored unless a listener uses TLS. @throws SettingsError */
export function withImageStores(settings: Settings, environment: Environment, directory = DIRECTORY): SettingsReport {
  const protocols = [...ownProtocols(settings).values()];
  if (!protocols.some((one) => one.endsWith("SSL"))) return { settings, warnings: [] };
  const keys = read(settings, KEYS, environment, directory);
  // Use the truststore only with client authentication. Otherwise the node may rely on the system's default CAs.
  const asksClients =
    settings.text("ssl.client.auth") !== "none" && (protocols.includes("SSL") || keys.found.length > 0);
  const trusted = asksClients ? read(settings, TRUSTED, environment, directory) : NOTHING;
  return {
    settings: settings.with([...keys.found, ...trusted.found]),
    warnings: [...keys.warnings, ...trusted.warnings],
  };
}

interface Read {
  readonly found: readonly (readonly [string, string])[];
  readonly warnings: readonly string[];
}
const NOTHING: Read = { found: [], warnings: [] };

function read(
  settings: Settings,
  { setting, file, passwords }: Store,
  environment: Environment,
  directory: string,
): Read {
  const given = [file, ...Object.values(passwords)].filter((name) => (environment[name]?.trim() ?? "") !== "");
  if (given.length === 0) return NOTHING;
  const own = settings.given().find(([name]) => IN_SETTINGS[setting].test(name))?.[0];
  if (own !== undefined) return { found: [], warnings: [`${given.join(", ")}: not used, because ${own} is set`] };
  if (!given.includes(file)) return { found: [], warnings: [`${given.join(", ")}: not used without ${file}`] };
  const pathOf = (variable: string) => `${directory}/${environment[variable]?.trim() ?? ""}`;
  const contentOf = (variable: string, instead: string) => {
    const bytes = readInputFile(pathOf(variable));
    if (!("wrong" in bytes)) return decodeText(bytes).text.replace(/[\r\n]+$/, "");
    throw new SettingsError(
      `${variable}: ${bytes.wrong}; put the file there, or set ${instead} instead of the variable`,
    );
  };
  contentOf(file, `${setting}.location`);
  const secrets = Object.entries(passwords).filter(
    ([name, variable]) => given.includes(variable) && settings.explicit(name) === null,
  );
  return {
    found: [
      [`${setting}.location`, pathOf(file)],
      ...secrets.map(([name, variable]) => [name, contentOf(variable, name)] as const),
    ],
    warnings: [],
  };
}

const IN_SETTINGS = {
  "ssl.keystore": /(^|\.)ssl\.keystore\.(location|key)$/,
  "ssl.truststore": /(^|\.)ssl\.truststore\.(location|certificates)$/,
} as const;
