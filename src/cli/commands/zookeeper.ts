/** `kontiki zookeeper`. */
import type { ZooKeeperProcess } from "../../node/zookeeper-process.js";
import { type Command, count, integerBetween, numberFromZero, parsed } from "../command.js";
import { UsageError } from "../../client/cluster/errors.js";

const WHAT = `Run a ZooKeeper-compatible server without Java, for development, tests and
comparisons. Sessions, ephemeral and sequential nodes, watches and transactions
work as in ZooKeeper 3.8. ACLs, quotas, container nodes and TTL nodes are not
supported.

Without --ensemble the server runs standalone. Every change is written to disk
(on a majority of an ensemble) before it is acknowledged.`;

interface Options {
  readonly host?: string;
  readonly port: number;
  readonly data: string;
  readonly id: number;
  readonly ensemble?: string;
  readonly tick: number;
  readonly election: number;
}

export function zookeeperCommand(program: Command): void {
  const port = integerBetween(0, 65_535);
  program
    .command("zookeeper")
    .summary("Run a ZooKeeper-compatible server")
    .description(WHAT)
    .option("--port <number>", "Port for clients; 0 for any free port", port, 2181)
    .option("--host <address>", "Bind address for clients (default: localhost, or all interfaces with --ensemble)")
    .requiredOption("--data <dir>", "Data directory of this server")
    .option("--id <number>", "Id of this server in the ensemble", numberFromZero, 1)
    .option(
      "--ensemble <servers>",
      "All servers, including this one, as id@host:clientPort:quorumPort,...; use the same list on every server",
      parsed((text) => readEnsemble(text) && text),
    )
    .option("--tick <ms>", "ZooKeeper's tickTime; sessions last from 2 to 20 ticks", count, 2_000)
    .option("--election <ms>", "Time without contact from the leader before a new leader is elected", count, 1_000)
    .examples(
      "kontiki zookeeper --data ./zookeeper",
      "kontiki zookeeper --id 1 --data ./zk1 --port 2181 --ensemble \\\n      1@10.0.0.1:2181:2888,2@10.0.0.2:2181:2888,3@10.0.0.3:2181:2888",
    )
    .action(async (options: Options) => {
      const ensemble = ensembleOf(options);
      const { runZooKeeper } = await import("../../node/zookeeper-process.js");
      const { port, data, id, tick: tickMs, election: electionMs } = options;
      const host = options.host ?? (ensemble.length === 0 ? "localhost" : "");
      await runZooKeeper({ host, port, data, id, ensemble, tickMs, electionMs, level: "warn" });
    });
}

interface Listed {
  readonly id: number;
  readonly host: string;
  readonly ports: readonly [number, number];
}

/** @throws UsageError */
function readEnsemble(text: string): readonly Listed[] {
  const listed = text.split(",").map((part): Listed => {
    const [, id, host, one, other] =
      /^\s*(\d+)@(?:\[(.+)\]|([^:\s]+)):(\d+):(\d+)\s*$/.exec(part)?.flatMap((group) => group ?? []) ?? [];
    if (id === undefined || host === undefined || Number(one) > 65_535 || Number(other) > 65_535)
      throw new UsageError(`${part} must have the form id@host:clientPort:quorumPort`);
    return { id: Number(id), host, ports: [Number(one), Number(other)] };
  });
  if (new Set(listed.map((one) => one.id)).size !== listed.length) throw new UsageError("duplicate server id");
  return listed;
}

/**
 * Parses --ensemble. ZooKeeper's own configuration lists the quorum port first, so both port orders are accepted. The
 * order is inferred from where --port appears in this server's entry.
 * @throws UsageError
 */
export function ensembleOf({
  id,
  port,
  ensemble,
}: Pick<Options, "id" | "port" | "ensemble">): ZooKeeperProcess["ensemble"] {
  if (ensemble === undefined) return [];
  const listed = readEnsemble(ensemble);
  const self = listed.find((one) => one.id === id);
  if (self === undefined)
    throw new UsageError(`--ensemble does not list server ${id}: --id must be this server's id in the list`);
  const at = self.ports.indexOf(port);
  if (at < 0)
    throw new UsageError(
      `--ensemble assigns server ${id} the ports ${self.ports.join(" and ")}: one of them must match --port ${port}`,
    );
  return listed.map(({ id, host, ports }) => ({ id, host, quorumPort: ports[at === 0 ? 1 : 0] }));
}
