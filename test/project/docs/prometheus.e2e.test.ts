/** A real Prometheus, configured as docs/operate/monitoring.md says, scrapes three real nodes. */
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { freeRow, ProcessCluster, until } from "../../e2e/cluster.js";
import { Authority } from "../../protocol/security/certificates.js";
import { linksOf, text } from "./files.js";

type Labels = Readonly<Record<string, string>>;
interface Rule {
  readonly name: string;
  readonly health: string;
  readonly alerts: readonly { readonly state: string; readonly annotations: Labels }[];
}
interface Dashboard {
  readonly panels: readonly { readonly targets: readonly { readonly expr: string; readonly legendFormat: string }[] }[];
}

const PAGE = "docs/operate/monitoring.md";
const WAIT = { timeout: 30_000, interval: 250 };

describe.runIf(spawnSync("prometheus", ["--version"]).status === 0)(
  "Prometheus monitoring without the Helm chart",
  () => {
    const authority = Authority.create();
    let directory: string;
    let cluster: ProcessCluster;
    let prometheus: ChildProcess | undefined;
    let firstPort: number;
    /** Id 0 is Prometheus. */
    const address = (id: number) => `127.0.0.1:${firstPort + id}`;
    const write = (name: string, content: string) => writeFileSync(join(directory, name), content, { mode: 0o600 });

    function issue(id: number, days: number): void {
      const { key, chain } = authority.issue({ untilHours: 24 * days });
      write(`node-${id}.pem`, key + chain);
    }

    async function api<Data>(path: string): Promise<Data> {
      return ((await (await fetch(`http://${address(0)}/api/v1/${path}`)).json()) as { data: Data }).data;
    }
    const series = async (query: string) =>
      (await api<{ result: { metric: Labels }[] }>(`query?query=${encodeURIComponent(query)}`)).result;
    const rules = async () => (await api<{ groups: { rules: Rule[] }[] }>("rules")).groups.flatMap((one) => one.rules);

    /** Includes pending alerts, because most rules wait for several minutes before they fire. */
    const alerts = async () =>
      (await rules()).flatMap((rule) =>
        rule.alerts.map((one) => `${one.state} ${rule.name}: ${one.annotations["summary"]}`),
      );
    const expectAlert = (pattern: string, wait = WAIT) =>
      expect.poll(alerts, wait).toContainEqual(expect.stringMatching(pattern));

    beforeAll(async () => {
      directory = mkdtempSync(join(tmpdir(), "kontiki-prometheus-"));
      firstPort = await freeRow(4);
      write("ca.pem", authority.certificate);
      for (const id of [1, 2, 3]) issue(id, 90);
      cluster = await ProcessCluster.start(3, {}, "raft", (id) => ({
        "kontiki.http.listener": address(id),
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:SSL",
        "ssl.keystore.location": join(directory, `node-${id}.pem`),
        "ssl.truststore.location": join(directory, "ca.pem"),
      }));
      const topic = ["orders", "--partitions", "3", "--replicas", "1", "--config", "min.insync.replicas=1"];
      expect(await cluster.command("topics", "create", ...topic)).toMatchObject({ code: 0 });

      for (const link of linksOf(PAGE)) if (link.endsWith(".yaml")) write(basename(link), text(link));
      const config = (/^```yaml\n([^]*?)^```$/m.exec(text(PAGE))?.[1] ?? "")
        .replaceAll(/kafka-(\d)\.example\.com:8080/g, (_, id) => address(Number(id)))
        .replace("30s", "2s");
      write("prometheus.yml", `global: {evaluation_interval: 1s}\n${config}`);
      const flags = ["--config.file=prometheus.yml", "--storage.tsdb.path=data", `--web.listen-address=${address(0)}`];
      prometheus = spawn("prometheus", [...flags, "--log.level=error"], { cwd: directory, stdio: "inherit" });
      await until(60_000, "all nodes are scraped", async () => (await series("up == 1").catch(() => [])).length === 3);
    });

    afterAll(async () => {
      prometheus?.kill("SIGKILL");
      await cluster?.close();
      rmSync(directory, { recursive: true, maxRetries: 3 });
    });

    test("every rule is evaluated, and a healthy cluster raises no alert", async () => {
      await expect.poll(async () => new Set((await rules()).map((one) => one.health)), WAIT).toEqual(new Set(["ok"]));
      await expect.poll(alerts, WAIT).toEqual([]);
    });

    test("the dashboard shows each node separately", async () => {
      const { panels } = JSON.parse(text("deploy/chart/dashboards/cluster.json")) as Dashboard;
      for (const { expr, legendFormat } of panels.flatMap((panel) => panel.targets)) {
        const legends = async () =>
          (await series(expr.replaceAll("$job", "kontiki")))
            .map(({ metric }) => legendFormat.replaceAll(/\{\{(\w+)\}\}/g, (_, label: string) => metric[label] ?? "?"))
            .join();
        expect(await legends(), expr).not.toContain("?");
        if (legendFormat.includes("{{instance}}"))
          for (const id of [1, 2, 3]) await expect.poll(legends, WAIT).toContain(address(id));
      }
    });

    test("an expiring certificate and a rejected one raise alerts that name their nodes", async () => {
      issue(1, 1);
      write("node-2.pem", "truncated");
      await expectAlert(`KontikiCertificateExpires: .* CONTROLLER on ${address(1)} expires in 23h`);
      await expectAlert(`KontikiCertificateRefused: ${address(2)} cannot load`);
    });

    test("a dead node, its offline partition and the loss of the quorum raise alerts", async () => {
      await cluster.kill(3);
      await expectAlert(`KontikiNodeDown: Node ${address(3)} is down`);
      await expectAlert("KontikiVoterMissing: .* only 2 voters");
      await expectAlert("^firing KontikiPartitionsOffline: 1 ", { ...WAIT, timeout: 150_000 });
      await cluster.kill(2);
      await expectAlert("KontikiNoController");
    }, 240_000);
  },
);
