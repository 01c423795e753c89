/**
 * Translations of the options of Kafka's scripts and kcat, by Kontiki command. An option is translated only if the
 * meaning is identical. If Kontiki's equivalent would do more, especially delete more, an error suggests it instead.
 * See docs/start/kafka-tools.md.
 */
import {
  ARGUMENT,
  byValue,
  each,
  IMPLIED,
  type Instead,
  instead,
  renamed,
  type Rule,
} from "./translation-rule-types.js";

type Rules = Readonly<Record<string, Rule>>;

/** Maps the action options of Kafka's scripts and kcat to Kontiki subcommands. */
export const ACTIONS: Readonly<Record<string, Readonly<Record<string, string | Instead>>>> = {
  "": {
    "-C": "consume",
    "-P": "produce",
    "-L": instead('use "kontiki brokers list", "kontiki topics list" or "kontiki topics describe TOPIC"'),
    "-Q": instead('"kontiki topics describe TOPIC" shows start and end offsets'),
  },
  topics: {
    "--list": "list",
    "--create": "create",
    "--describe": "describe",
    "--alter": "alter",
    "--delete": "delete",
  },
  groups: {
    "--list": "list",
    "--describe": "describe",
    "--alter": "alter",
    "--reset-offsets": "reset",
    "--delete": "delete",
    "--delete-offsets": "delete",
  },
  brokers: { "--list": "list", "--describe": "config", "--alter": "alter" },
  acls: {
    "--list": "list",
    "--add": "add",
    "--remove": instead(
      'use "kontiki acls delete"; if the operation or host is omitted, it matches every operation or host',
    ),
  },
};

const CLIENT_SETTING =
  "put authentication and TLS settings in a file for --command-config FILE; for other client settings, see the options in --help";

/** For all commands that connect to a cluster. */
export const CONNECTION: Rules = {
  ...each(["-b", "--broker-list", "--brokers"], renamed("--bootstrap")),
  ...each(["-F", "--producer.config", "--consumer.config"], renamed("--command-config")),
  ...each(
    ["-X", "--command-property", "--producer-property", "--consumer-property", "--producer-props"],
    instead(CLIENT_SETTING),
  ),
  ...each(["--zookeeper", "--bootstrap-controller"], instead("specify a broker, as in --bootstrap localhost:9092")),
};

const TOPIC: Rules = each(["-t", "--topic"], ARGUMENT);
const GROUP: Rules = { "--group": ARGUMENT };
const REPLICAS: Rules = each(["-r", "--replication-factor"], renamed("--replicas"));

/** The options of kafka-configs.sh, which separates settings with commas and brackets values that contain commas. */
const settingsOf = (entities: string): Rules => ({
  "--entity-type": byValue(
    { [entities]: [] },
    `this command is for ${entities}; see "kontiki help" for other entity types`,
  ),
  "--add-config": {
    valued: (list) => list.split(/,(?![^[\]]*\])/).flatMap((one) => ["--config", one.replace(/=\[([^]*)\]$/, "=$1")]),
  },
  "--delete-config": { valued: (list) => list.split(",").flatMap((name) => ["--remove-config", name]) },
  "--add-config-file": instead('pass each setting with --config NAME=VALUE, or use "kontiki apply"'),
});

/** kafka-acls.sh has separate hosts for allowed and denied principals, while Kontiki's --host applies to both. */
const hostUnless = (...others: readonly string[]): Rule => ({
  valued: (host, line) =>
    line.some((word) => others.includes(word.split("=")[0] ?? ""))
      ? instead("--host applies to both --allow and --deny, so run a separate command for each")
      : ["--host", host],
});

const ACL: Rules = {
  "--allow-principal": renamed("--allow"),
  "--deny-principal": renamed("--deny"),
  "--allow-host": hostUnless("--deny-principal", "--deny"),
  "--deny-host": hostUnless("--allow-principal", "--allow"),
  "--resource-pattern-type": byValue(
    { literal: [], prefixed: ["--prefixed"] },
    "use --prefixed for prefixed ACLs, and omit it for literal ACLs",
  ),
};

/** kcat's `-o`. */
function startOf(where: string): readonly string[] {
  if (where === "stored") return [];
  if (where.startsWith("e@")) return ["--until", where.slice(1)];
  return ["--from", where === "end" ? "latest" : where.replace(/^s@/, "@")];
}

/** The console producer parses keys only with `parse.key=true`. The default `key.separator` is a tab. */
function readerProperty(property: string, line: readonly string[]): readonly string[] | Instead {
  const has = (pattern: RegExp) => line.some((word) => pattern.test(word));
  const [, name, value = ""] = /^([^=]*)=([^]*)$/.exec(property) ?? [];
  const parsesKey = has(/(^|=)parse\.key=true$/i);
  if (name === "parse.key") return parsesKey && !has(/(^|=)key\.separator=/) ? ["--key-separator", "\t"] : [];
  if (name === "key.separator") return parsesKey ? ["--key-separator", value] : [];
  if (name === "null.marker") return ["--null-marker", value];
  return instead("use --key-separator for keys, and --header NAME=VALUE or --input-format json for headers");
}

/** The console consumer prints keys only with `print.key=true`. The default `key.separator` is a tab. */
function formatterProperty(property: string, line: readonly string[]): readonly string[] | Instead {
  const printsKey = line.some((word) => /(^|=)print\.key=true$/i.test(word));
  const separator = line.flatMap((word) => /(?:^|=)key\.separator=([^]+)$/.exec(word)?.[1] ?? []).at(-1) ?? "\t";
  if (/^(print\.key|key\.separator)=/.test(property)) return printsKey ? ["--key-separator", separator] : [];
  if (/^print\.value=true$/i.test(property)) return [];
  if (property.startsWith("null.literal=")) return ["--null-marker", property.slice("null.literal=".length)];
  return instead(
    "use --format, as in --format '%T %p %o %h %k %s\\n' for time, partition, offset, headers, key and value",
  );
}

const UNHEALTHY = instead('"kontiki status" lists the partitions that are not healthy');

export const OPTIONS: Readonly<Record<string, Rules>> = {
  "topics list": { "--exclude-internal": IMPLIED, "--topic": instead('use "kontiki topics describe TOPIC"') },
  "topics create": {
    "-p": renamed("--partitions"),
    "-c": renamed("--config"),
    ...TOPIC,
    ...REPLICAS,
    "--replica-assignment": instead(
      'create the topic, and then assign its replicas with "kontiki topics move TOPIC --to 1,2,3"',
    ),
  },
  "topics describe": {
    ...TOPIC,
    "--exclude-internal": IMPLIED,
    ...each(["--under-replicated-partitions", "--unavailable-partitions"], UNHEALTHY),
    ...each(["--under-min-isr-partitions", "--at-min-isr-partitions"], UNHEALTHY),
    "--topics-with-overrides": instead('"kontiki export" prints all topics with their configuration overrides'),
    "--entity-type": byValue({ topics: [] }, 'this command is for topics; see "kontiki help" for other entity types'),
    "--entity-name": ARGUMENT,
  },
  "topics alter": {
    ...TOPIC,
    ...settingsOf("topics"),
    "--entity-name": ARGUMENT,
    ...each(
      ["--replication-factor", "--replicas", "--replica-assignment"],
      instead('use "kontiki topics move TOPIC --to 1,2,3 --replicas 3"'),
    ),
  },
  "topics delete": TOPIC,
  "topics empty": {
    ...TOPIC,
    "--offset-json-file": instead("specify the topic, with --partition and --before, once for each partition"),
  },
  "topics move": {
    ...TOPIC,
    ...REPLICAS,
    "--broker-list": renamed("--to"),
    "--reassignment-json-file": instead("specify the topic and its brokers, as in --partition 0 --to 1,2,3"),
  },
  produce: {
    ...TOPIC,
    ...each(["-P", "-q", "--sync"], IMPLIED),
    "--compression-codec": { valued: (codec) => ["--compression", codec], usual: "gzip" },
    ...each(["--property", "--reader-property"], { valued: readerProperty }),
    ...each(
      ["-X", "--command-property", "--producer-property"],
      byValue({ "acks=all": [], "acks=-1": [], "enable.idempotence=true": [] }, CLIENT_SETTING),
    ),
    "--request-required-acks": byValue({ all: [], "-1": [] }, "every record is written with acks=all"),
    "-l": instead('redirect the file to standard input, as in "kontiki produce TOPIC < FILE"'),
    "-D": instead("each line is a record; use --file for a multi-line record"),
  },
  consume: {
    ...TOPIC,
    ...each(["-C", "-q", "-u"], IMPLIED),
    ...each(["-X", "--command-property", "--consumer-property"], {
      valued: (setting) =>
        setting.startsWith("isolation.level=") ? [`--${setting.replace(".", "-")}`] : instead(CLIENT_SETTING),
    }),
    "-G": renamed("--group"),
    "-p": renamed("--partition"),
    "-c": renamed("--max"),
    "-o": { valued: startOf },
    "-e": { flag: ["--no-follow"] },
    "-Z": { flag: ["--null-marker", "NULL"] },
    "-J": instead("use --json; its field names differ from kcat's"),
    ...each(["-D", "-O", "--formatter"], instead("use --format, as in --format '%o %k %s\\n'")),
    ...each(["--property", "--formatter-property"], { valued: formatterProperty }),
    ...each(["--include", "--whitelist"], instead('list the topics, as in "kontiki consume orders refunds"')),
    "--timeout-ms": instead("--no-follow stops at the end of the topic"),
  },
  copy: { "--to": renamed("--bootstrap"), "--topics": renamed("--topic"), ...REPLICAS },
  "groups describe": {
    ...GROUP,
    ...each(["--offsets", "--state", "--verbose"], IMPLIED),
    "--all-groups": instead('"kontiki groups list" shows all groups'),
  },
  "groups alter": { ...GROUP, ...settingsOf("groups"), "--entity-name": ARGUMENT },
  "groups reset": {
    ...GROUP,
    "--all-groups": instead("run the command for each group"),
    ...each(
      ["--export", "--to-current"],
      instead("save the output of --dry-run to a file, which --from-file can read"),
    ),
  },
  "groups delete": { ...GROUP, "--all-groups": instead('list the groups, as in "kontiki groups delete a b"') },
  "brokers config": {
    "--entity-type": byValue({ brokers: [] }, 'this command is for brokers; see "kontiki help" for other entity types'),
    ...each(["--entity-name", "--broker"], ARGUMENT),
  },
  "brokers alter": { ...settingsOf("brokers"), "--entity-name": renamed("--broker"), "--entity-default": IMPLIED },
  "brokers unregister": { "--id": ARGUMENT },
  "acls list": ACL,
  "acls add": ACL,
  "acls delete": {
    ...ACL,
    "--force": instead("use --yes; if the operation or host is omitted, the command matches every operation or host"),
  },
  "quotas set": {
    "--client": renamed("--client-id"),
    "--add-config": instead("use --produce 10MiB or --fetch 10MiB"),
  },
  "transactions describe": { "--transactional-id": ARGUMENT },
  "voters remove": { "--controller-id": ARGUMENT },
  perf: {
    ...each(["--num-records", "--messages"], renamed("--records")),
    "--record-size": renamed("--size"),
    "--throughput": { valued: (rate) => (rate === "-1" ? [] : ["--rate", rate]) },
  },
};
