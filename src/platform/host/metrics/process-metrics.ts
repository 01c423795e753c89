/** Metrics of this process and its threads, with prom-client's names, so that dashboards for Node work. */
import { readdir, readFile } from "node:fs/promises";
import { monitorEventLoopDelay, performance } from "node:perf_hooks";
import { samples, type Meter } from "../../world/metrics-interface.js";
import { openFilesLimit } from "../disk/file-descriptor-budget.js";
import { realNowMs, setImmediate } from "../real-timers.js";

/** Metrics of the whole process, reported by one of its threads. */
export function observeProcess(meter: Meter): void {
  const cpu = () => process.cpuUsage();
  meter.observe("process_cpu_user_seconds_total", "Total user CPU time spent in seconds.", () => cpu().user / 1e6);
  meter.observe(
    "process_cpu_system_seconds_total",
    "Total system CPU time spent in seconds.",
    () => cpu().system / 1e6,
  );
  meter.observe(
    "process_cpu_seconds_total",
    "Total user and system CPU time spent in seconds.",
    () => (cpu().user + cpu().system) / 1e6,
  );
  meter.observe("process_start_time_seconds", "Start time of the process since unix epoch in seconds.", () =>
    Math.round(Date.now() / 1000 - process.uptime()),
  );
  meter.observe("process_resident_memory_bytes", "Resident memory size in bytes.", () => process.memoryUsage.rss());
  meter.observe("process_open_fds", "Number of open file descriptors.", openFiles);
  meter.observe("process_max_fds", "Maximum number of open file descriptors.", openFilesLimit);
  const disk = (way: "read" | "write", help: string) =>
    meter.observe(
      `kafka_server_kafkaserver_linux_disk_${way}_bytes`,
      help,
      async (scrape) => {
        const bytes = new RegExp(`^${way}_bytes: (\\d+)$`, "m").exec(await scrape.share(diskTraffic))?.[1];
        return bytes === undefined ? null : Number(bytes);
      },
      {},
      "counter",
    );
  disk("read", "Bytes read from disk by this process.");
  disk("write", "Bytes written to disk by this process.");
}

const RESOLUTION_MS = 20;

/**
 * The event loop and the heap of the calling thread. Percentiles and utilization cover the time since the last scrape.
 */
export function observeThread(meter: Meter, thread: string): void {
  const histogram = monitorEventLoopDelay({ resolution: RESOLUTION_MS });
  histogram.enable();
  let used = performance.eventLoopUtilization();
  // The sampling interval is not lag.
  const seconds = (nanoseconds: number) => Math.max(0, nanoseconds / 1e9 - RESOLUTION_MS / 1e3);
  const read = async () => {
    const now = await lagNow();
    const [p50, p90, p99] = [50, 90, 99].map((share) => seconds(histogram.percentile(share)));
    const mean = seconds(Number.isNaN(histogram.mean) ? 0 : histogram.mean);
    const max = seconds(histogram.max);
    histogram.reset();
    const before = used;
    used = performance.eventLoopUtilization();
    const busy = performance.eventLoopUtilization(used, before).utilization;
    const { heapTotal, heapUsed, external } = process.memoryUsage();
    return { now, mean, max, p50, p90, p99, busy, heapTotal, heapUsed, external };
  };
  const gauge = (name: string, help: string, of: keyof Awaited<ReturnType<typeof read>>) =>
    meter.observe(name, help, async (scrape) => samples([[{ thread }, (await scrape.share(read))[of] ?? 0]]));
  gauge("nodejs_eventloop_lag_seconds", "Lag of event loop in seconds.", "now");
  gauge("nodejs_eventloop_lag_mean_seconds", "The mean of the recorded event loop delays.", "mean");
  gauge("nodejs_eventloop_lag_max_seconds", "The maximum recorded event loop delay.", "max");
  gauge("nodejs_eventloop_lag_p50_seconds", "The 50th percentile of the recorded event loop delays.", "p50");
  gauge("nodejs_eventloop_lag_p90_seconds", "The 90th percentile of the recorded event loop delays.", "p90");
  gauge("nodejs_eventloop_lag_p99_seconds", "The 99th percentile of the recorded event loop delays.", "p99");
  gauge(
    "nodejs_eventloop_utilization",
    "Fraction of time that the event loop was busy since the previous sample.",
    "busy",
  );
  gauge("nodejs_heap_size_total_bytes", "Process heap size from Node.js in bytes.", "heapTotal");
  gauge("nodejs_heap_size_used_bytes", "Process heap size used from Node.js in bytes.", "heapUsed");
  gauge("nodejs_external_memory_bytes", "Node.js external memory size in bytes.", "external");
  if (thread !== "main") return;
  // One thread reads sockets and handles requests, where Kafka has two pools.
  for (const pool of [
    "network_socketserver_networkprocessoravgidle",
    "server_kafkarequesthandlerpool_requesthandleravgidle",
  ])
    meter.observe(
      `kafka_${pool}_percent`,
      "Fraction of time that the request handler thread was idle since the previous sample.",
      async (scrape) => 1 - (await scrape.share(read)).busy,
    );
}

async function lagNow(): Promise<number> {
  const beganMs = realNowMs();
  await new Promise<void>((resolve) => setImmediate(resolve));
  return (realNowMs() - beganMs) / 1000;
}

/** Empty where the system does not report it. */
async function diskTraffic(): Promise<string> {
  return await readFile("/proc/self/io", "latin1").catch(() => "");
}

/** Null where the system does not report it. */
async function openFiles(): Promise<number | null> {
  try {
    return (await readdir("/proc/self/fd")).length - 1; // excludes the descriptor that readdir uses
  } catch {
    return null;
  }
}
