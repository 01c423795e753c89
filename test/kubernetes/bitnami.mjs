/** The settings that Bitnami's Kafka chart gives its pods from version 24 on, with its defaults: logins on all listeners. */

export const CLUSTER_ID = "Nap71sBitnamiCluster0A";
export const POD_FILE = "/opt/bitnami/kafka/config/server.properties";

export const PASSWORDS = {
  user1: "first0Pass",
  shop: "sec0nd$1Pass",
  between: "betweenBr0kers",
  controller: "c0ntrollers",
};

/** As its Secret NAME-user-passwords has them. */
export const USER_PASSWORDS = {
  "client-passwords": `${PASSWORDS.user1},${PASSWORDS.shop}`,
  "inter-broker-password": PASSWORDS.between,
  "controller-password": PASSWORDS.controller,
};

const PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule required";
const SCRAM = "org.apache.kafka.common.security.scram.ScramLoginModule required";
const USERS = 'user_user1="password-placeholder-0" user_shop="password-placeholder-1"';
const PORTS = { CLIENT: 9092, INTERNAL: 9094, CONTROLLER: 9093 };

/** The text in its ConfigMap. @param more lines of `extraConfig` */
export function configured({ name, namespace, roles = "controller,broker", voters = 3, more = [] }) {
  const serves = roles.includes("broker");
  const listeners = [
    ...(serves ? ["CLIENT", "INTERNAL"] : []),
    ...(roles.includes("controller") ? ["CONTROLLER"] : []),
  ];
  const voter = (_, i) =>
    `${i}@${name}-controller-${i}.${name}-controller-headless.${namespace}.svc.cluster.local:9093`;
  const jaas = (listener, user, placeholder) => {
    const own = user === null ? "" : ` username="${user}" password="${placeholder}"`;
    return [
      `listener.name.${listener}.plain.sasl.jaas.config=${PLAIN}${own}${user === null ? "" : ` user_${user}="${placeholder}"`} ${USERS};`,
      ...[256, 512].map((bits) => `listener.name.${listener}.scram-sha-${bits}.sasl.jaas.config=${SCRAM}${own};`),
    ];
  };
  return [
    "# Listeners configuration",
    `listeners=${listeners.map((listener) => `${listener}://:${PORTS[listener]}`).join(",")}`,
    ...(serves
      ? [
          "advertised.listeners=CLIENT://advertised-address-placeholder:9092,INTERNAL://advertised-address-placeholder:9094",
        ]
      : []),
    "listener.security.protocol.map=CLIENT:SASL_PLAINTEXT,INTERNAL:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
    `process.roles=${roles}`,
    "#node.id=",
    "controller.listener.names=CONTROLLER",
    `controller.quorum.voters=${Array.from({ length: voters }, voter).join(",")}`,
    "sasl.mechanism.controller.protocol=PLAIN",
    "listener.name.controller.sasl.enabled.mechanisms=PLAIN",
    "log.dir=/bitnami/kafka/data",
    "logs.dir=/opt/bitnami/kafka/logs",
    "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
    "inter.broker.listener.name=INTERNAL",
    "sasl.mechanism.inter.broker.protocol=PLAIN",
    ...jaas("client", null),
    ...jaas("internal", "inter_broker_user", "interbroker-password-placeholder"),
    ...jaas("controller", "controller_user", "controller-password-placeholder").slice(0, 1),
    ...more,
  ].join("\n");
}

/** The file in a pod, once its init container has filled it in. */
export function inPod(text, id, host) {
  const filled = text
    .replaceAll("advertised-address-placeholder", host)
    .replaceAll("interbroker-password-placeholder", PASSWORDS.between)
    .replaceAll("controller-password-placeholder", PASSWORDS.controller)
    .replace(/password-placeholder-(\d)/g, (_, i) => [PASSWORDS.user1, PASSWORDS.shop][i]);
  return `${filled}\nnode.id=${id}\n`;
}
