/**
 * One browser and one cluster of three real nodes, each with a console that requires a login. Every page is monitored:
 * a cross-origin request, a content security policy violation or a page error fails the test.
 */
import { setTimeout as sleep } from "node:timers/promises";
import axe from "axe-core";
import { type Admin, Kafka, logLevel, Partitioners, type Producer } from "kafkajs";
import type { Browser, BrowserContext, BrowserContextOptions, Cookie, Page } from "playwright-core";
import { expect } from "vitest";
import { freePorts } from "../../../src/platform/host/network/free-ports.js";
import { ProcessCluster } from "../cluster.js";
import { launchBrowser } from "./browser.js";

const WAIT_MS = 30_000;
const CLOSE_MS = 10_000;
const DESK = { width: 1200, height: 800 };
const PHONE = { width: 360, height: 740 };

export class Stage {
  // These fields are set once `start` has resolved.
  cluster!: ProcessCluster;
  kafka!: Kafka;
  admin!: Admin;
  producer!: Producer;
  /** The URL of the schema registry at node 1. */
  registry!: string;
  #browser!: Browser;
  #consolePorts: readonly number[] = [];
  /** Keyed by node process, because console sessions end with the process. */
  #logins = new Map<object, Promise<Cookie[]>>();
  #contexts: BrowserContext[] = [];
  #complaints: string[] = [];
  #started: (ProcessCluster | Browser)[] = [];
  #closers: (() => Promise<unknown>)[] = [];

  async start(): Promise<void> {
    const ports = await freePorts(9);
    this.registry = `http://127.0.0.1:${ports[6]}`;
    this.#consolePorts = ports.slice(0, 3);
    const [cluster, browser] = await Promise.allSettled([startNodes(ports), launchBrowser()]);
    for (const one of [cluster, browser]) if (one.status === "fulfilled") this.#started.push(one.value);
    if (cluster.status === "rejected") throw cluster.reason;
    if (browser.status === "rejected") throw browser.reason;
    [this.cluster, this.#browser] = [cluster.value, browser.value];

    this.kafka = new Kafka({ brokers: this.cluster.brokers, logLevel: logLevel.NOTHING });
    this.admin = this.kafka.admin();
    this.producer = this.kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
    for (const client of [this.admin, this.producer]) {
      this.atEnd(() => client.disconnect());
      await client.connect();
    }
  }

  atEnd(close: () => Promise<unknown>): void {
    this.#closers.push(close);
  }

  /** A client may wait forever for a killed node. The nodes and the browser are shut down regardless. */
  async close(): Promise<void> {
    const clients = Promise.allSettled(this.#closers.splice(0).map((close) => close()));
    await Promise.race([clients, sleep(CLOSE_MS, undefined, { ref: false })]);
    await Promise.all(this.#started.splice(0).map((one) => one.close()));
  }

  url(node = 1): string {
    return `http://127.0.0.1:${this.#consolePorts[node - 1]}`;
  }

  /**
   * Opens a page. On a node's console, it is logged in as admin, who has all permissions.
   * @param address a URL fragment on node 1, or a full URL
   */
  async open(address = "", options: BrowserContextOptions = {}): Promise<Page> {
    const { origin, port } = new URL(address, this.url());
    const node = this.cluster.nodes.get(this.#consolePorts.indexOf(Number(port)) + 1);
    if (node === undefined) return this.visit(address, options);
    const login = this.#logins.get(node) ?? this.#logIn(origin);
    this.#logins.set(node, login);
    return this.visit(address, { storageState: { cookies: await login, origins: [] }, ...options });
  }

  async #logIn(origin: string): Promise<Cookie[]> {
    const page = await this.visit(origin);
    await logIn(page, "admin");
    await page.getByRole("button", { name: "Log out" }).waitFor();
    const cookies = await page.context().cookies();
    await page.close();
    return cookies;
  }

  /** Opens a page as a new visitor, without cookies or cache. */
  async visit(address = "", options: BrowserContextOptions = {}): Promise<Page> {
    const url = new URL(address, this.url());
    const context = await this.#browser.newContext({ viewport: DESK, timezoneId: "UTC", ...options });
    this.#contexts.push(context);
    context.setDefaultTimeout(WAIT_MS);
    const page = await context.newPage();
    page.on("request", (request) => {
      if (new URL(request.url()).origin !== url.origin) this.#complaints.push(`request to ${request.url()}`);
    });
    page.on("pageerror", (error) => this.#complaints.push(`error in the page: ${error.stack ?? error.message}`));
    page.on("dialog", (dialog) => {
      this.#complaints.push(`a script has opened a dialog: ${dialog.message()}`);
      void dialog.dismiss();
    });
    await page.addInitScript(`addEventListener("securitypolicyviolation", (event) =>
      reportError(new Error("violation of " + event.violatedDirective + " by " + event.blockedURI)))`);
    await page.goto(url.href);
    return page;
  }

  /** Closes all pages. @returns the violations and errors recorded on them */
  async closePages(): Promise<readonly string[]> {
    await Promise.all(this.#contexts.splice(0).map((context) => context.close()));
    return this.#complaints.splice(0);
  }

  /** Checks the current page: axe finds no violations in light or dark mode, and the page fits a phone screen. */
  async checkAccess(page: Page): Promise<void> {
    if ((await page.evaluate("typeof axe")) === "undefined") await page.evaluate(axe.source);
    const violations = (options: axe.RunOptions) =>
      page.evaluate(`axe.run(${JSON.stringify({ ...options, resultTypes: ["violations"], preload: false })}).then(({ violations }) =>
        violations.flatMap(({ id, nodes }) => nodes.map((node) => id + ": " + node.html + " " + node.failureSummary)))`);
    expect(await violations({}), `${page.url()} in light`).toEqual([]);

    await page.emulateMedia({ colorScheme: "dark" });
    await page.setViewportSize(PHONE);
    const runOnly = ["color-contrast", "link-in-text-block", "scrollable-region-focusable"];
    expect(await violations({ runOnly }), `${page.url()} in dark`).toEqual([]);
    const tooWide = await page.evaluate(`[document.documentElement, ...document.querySelectorAll(".table")]
      .filter((one) => one.scrollWidth > one.clientWidth).map((one) => one.scrollWidth + " px: " + one.textContent.slice(0, 60))`);
    expect(tooWide, `${page.url()} on a phone`).toEqual([]);
    await page.emulateMedia({ colorScheme: "light" });
    await page.setViewportSize(DESK);
  }

  /** Runs a CLI command that must succeed. */
  async command(...words: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await this.cluster.command(...words);
    if (code !== 0) throw new Error(`kontiki ${words.join(" ")} ended with ${code}: ${stderr}`);
    return stdout;
  }
}

export async function logIn(page: Page, user: string, password = `${user}-secret`): Promise<void> {
  await page.getByLabel("User").fill(user);
  await page.getByLabel("Password").fill(password);
  await page.keyboard.press("Enter");
}

/**
 * Admin and unauthenticated clients have all permissions, and alice has only what ACLs grant her.
 * @param ports three for consoles, three for authenticated listeners, three for the schema registry
 */
function startNodes(ports: readonly number[]): Promise<ProcessCluster> {
  const common = {
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,USERS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
    "inter.broker.listener.name": "PLAINTEXT",
    "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-512",
    "listener.name.users.scram-sha-512.sasl.jaas.config":
      "org.apache.kafka.common.security.scram.ScramLoginModule required;",
    "listener.name.users.plain.sasl.jaas.config":
      'org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="alice-secret" user_admin="admin-secret";',
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "kontiki.controller.accepts": "PLAINTEXT",
    "super.users": "User:ANONYMOUS;User:admin",
    "log.index.size.max.bytes": "1048576",
    "offsets.topic.num.partitions": "3",
    "share.coordinator.state.topic.num.partitions": "1",
  };
  return ProcessCluster.start(3, common, "raft", (id, { brokers, controllerPorts }) => {
    const clients = `PLAINTEXT://${brokers[id - 1]},USERS://127.0.0.1:${ports[id + 2]}`;
    return {
      listeners: `${clients},CONTROLLER://127.0.0.1:${controllerPorts[id - 1]}`,
      "advertised.listeners": clients,
      "kontiki.console.listener": `127.0.0.1:${ports[id - 1]}`,
      ...(id === 2 && { "kontiki.cluster.name": "payments-production/kontiki-in-frankfurt" }),
      "kontiki.schemas.listener": `127.0.0.1:${ports[id + 5]}`,
    };
  });
}
