/**
 * URLs that OAUTHBEARER may use without TLS. In Apache Kafka they are an option for Java,
 * `org.apache.kafka.sasl.oauthbearer.allowed.urls` in `KAFKA_OPTS`, since programs such as Connect accept settings from
 * untrusted users. The settings of a node are trusted, so there is a setting for it here; the option works too.
 */
import type { Settings } from "../settings.js";

export const ALLOWED_URLS = "kontiki.sasl.oauthbearer.allowed.urls";
const OPTION = "org.apache.kafka.sasl.oauthbearer.allowed.urls";

/** @param properties the Java system properties */
export function withAllowedUrls(settings: Settings, properties: ReadonlyMap<string, string>): Settings {
  const given = properties.get(OPTION);
  return given === undefined || settings.has(ALLOWED_URLS) ? settings : settings.with([[ALLOWED_URLS, given]]);
}
