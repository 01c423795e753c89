/** Translates the configuration files of kcat and other librdkafka clients to the settings of Kafka's Java client. */
import { type Properties, readProperties } from "../../node/properties.js";
import { SettingsError } from "../../node/settings.js";
import { decodeText } from "../../platform/base/detect-text-encoding.js";
import { readInputFile } from "../../platform/host/disk/read-user-file.js";

const JAVA_NAMES: ReadonlyMap<string, string> = new Map([
  ["metadata.broker.list", "bootstrap.servers"],
  ["sasl.mechanisms", "sasl.mechanism"],
  ["ssl.ca.location", "ssl.truststore.location"],
  ["ssl.ca.pem", "ssl.truststore.certificates"],
  ["ssl.key.pem", "ssl.keystore.key"],
  ["ssl.key.location", "ssl.keystore.key"],
  ["ssl.certificate.pem", "ssl.keystore.certificate.chain"],
  ["ssl.certificate.location", "ssl.keystore.certificate.chain"],
  ["compression.codec", "compression.type"],
  ["request.required.acks", "acks"],
  ["queue.buffering.max.ms", "linger.ms"],
  ["auto.commit.enable", "enable.auto.commit"],
]);
/** librdkafka accepts a prefix on its per-topic settings. */
const TOPIC_PREFIX = /^topic\.(?=acks|auto\.|enable\.|compression\.|request\.|partitioner)/;

const ONLY_LIBRDKAFKA = /^[ \t]*(sasl\.(username|password)|ssl\.(ca|key|certificate)\.(location|pem))\b/m;
const ONLY_JAVA = /^[ \t]*(sasl\.jaas\.config|ssl\.truststore\.|config\.providers)/m;

/** kcat has no escapes or continuation lines, so a backslash in a password or a Windows path is literal. */
export function readClientProperties(text: string): Properties {
  return readProperties(ONLY_LIBRDKAFKA.test(text) && !ONLY_JAVA.test(text) ? text.replaceAll("\\", "\\\\") : text);
}

export interface ClientSettings {
  /**
   * The values, keyed by Java client names. If both names of a setting are present with different values, the
   * librdkafka name is kept as an unknown setting.
   */
  readonly values: ReadonlyMap<string, string>;
  /** Maps a Java client name back to the name used in the file. */
  readonly spelling: (name: string) => string;
}

export function withJavaNames(given: ReadonlyMap<string, string>): ClientSettings {
  const values = new Map([...given].map(([name, value]) => [name, value.trim()]));
  const spellings = new Map<string, string>();
  for (const [name, value] of [...values]) {
    const bare = name.replace(TOPIC_PREFIX, "");
    const java = JAVA_NAMES.get(bare) ?? bare;
    const store = /^ssl\.(key|trust)store\./.exec(java)?.[0];
    if (java === name || (values.get(java) ?? value) !== value || (store && given.has(`${store}location`))) continue;
    values.delete(name);
    values.set(java, value);
    spellings.set(java, name);
  }
  return { values, spelling: (name) => spellings.get(name) ?? name };
}

/** The value of a TLS setting in Java's format. @throws SettingsError */
export function tlsValue({ values, spelling }: ClientSettings, name: string): string | null {
  const value = values.get(name) ?? null;
  if (!value) return value;
  switch (spelling(name)) {
    case "ssl.endpoint.identification.algorithm":
      return value.toLowerCase() === "none" ? "" : value;
    case "ssl.cipher.suites":
      return value.replaceAll(":", ",");
    case "ssl.ca.location":
      return value === "probe" ? null : value;
    case "ssl.key.location":
    case "ssl.certificate.location": {
      const found = readInputFile(value);
      if ("wrong" in found) throw new SettingsError(`${name}: ${found.wrong}`);
      return decodeText(found).text;
    }
    default:
      return value;
  }
}
