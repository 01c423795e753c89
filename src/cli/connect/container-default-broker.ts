/** In the container image, commands connect to the same container's broker by default. */
import { isInImage } from "../../platform/host/process/container-file-helpers.js";
import { environment } from "../../platform/host/process/args-env-stdio.js";

type Environment = Readonly<Record<string, string | undefined>>;

/** @returns `host:port` of a client listener; null outside the container image, or if the variables define none */
export function containerBroker(variables: Environment = isInImage() ? environment() : {}): string | null {
  const list = (name: string, otherwise = "") =>
    (variables[`KAFKA_CFG_${name}`] || variables[`KAFKA_${name}`] || otherwise).replace(/\s/g, "").split(",");
  const upper = (name: string, otherwise = "") => list(name, otherwise).map((item) => item.toUpperCase());
  const controllers = [...upper("CONTROLLER_LISTENER_NAMES", "CONTROLLER"), ...upper("CONTROL_PLANE_LISTENER_NAME")];
  const derived = list("ADVERTISED_LISTENERS").map((text) => text.replace(/:\/\/.*:/, "://:"));
  const listeners = list("LISTENERS", derived.join() || `PLAINTEXT://:${variables["KAFKA_PORT"] ?? ""}`).flatMap(
    (text) => {
      const [, name = "", host = "", port] = /^([\w.-]+):\/\/([\w.-]*|\[.+\]):(\d+)$/.exec(text) ?? [];
      if (port === undefined || controllers.includes(name.toUpperCase())) return [];
      const isLocal = ["", "0.0.0.0", "[::]", "127.0.0.1"].includes(host);
      return [{ name: name.toUpperCase(), address: `${isLocal ? "127.0.0.1" : host}:${port}` }];
    },
  );
  // Keep the usual default if it reaches a listener, because existing scripts and their --command-config rely on it.
  if (listeners.some(({ address }) => /^(127\.0\.0\.1|localhost):909[234]$/.test(address))) return null;
  const protocols = upper("LISTENER_SECURITY_PROTOCOL_MAP", "PLAINTEXT:PLAINTEXT");
  return (listeners.find(({ name }) => protocols.includes(`${name}:PLAINTEXT`)) ?? listeners[0])?.address ?? null;
}
