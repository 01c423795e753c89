/** Registers, reads and deletes schemas over HTTPS. An acknowledged schema must keep its ID, and no ID is reused. */
import { request } from "node:https";
import { text } from "node:stream/consumers";
import type { Ledger } from "./ledger.js";
import { REGISTRY_PORT, type Secrets } from "./settings.js";

const VERSIONS_PER_SUBJECT = 5;
const LIVE_SUBJECTS = 10;
const TIMEOUT_MS = 15_000;

const subjectOf = (index: number) => `app-schema-${index}-value`;

/** Each version adds an optional field, so it is compatible with the previous version. */
function schemaOf(number: number): string {
  const fields = Array.from({ length: 1 + (number % VERSIONS_PER_SUBJECT) }, (_, i) => ({
    name: `field${i}`,
    type: "long",
    default: 0,
  }));
  return JSON.stringify({ type: "record", name: `Order${Math.floor(number / VERSIONS_PER_SUBJECT)}`, fields });
}

/** The registry did not respond, or reported a temporary error. */
class Unavailable extends Error {}

export class RegistryClient {
  /** By schema number: the acknowledged ID. */
  readonly #ids: number[] = [];
  /** Subjects below this index are being deleted, or have been. */
  #firstLive = 0;
  #deleted = 0;
  #requests = 0;

  constructor(
    readonly hosts: readonly string[],
    readonly secrets: Secrets,
    readonly ledger: Ledger,
  ) {}

  /** Registers one schema, deletes the oldest subject if it is due, and reads one subject back. */
  async step(): Promise<void> {
    try {
      await this.#register();
      const subjects = Math.floor(this.#ids.length / VERSIONS_PER_SUBJECT);
      this.#firstLive = Math.max(0, subjects - LIVE_SUBJECTS);
      for (; this.#deleted < this.#firstLive; this.#deleted++)
        for (const query of ["", "?permanent=true"])
          await this.#call("DELETE", `/subjects/${subjectOf(this.#deleted)}${query}`);
      await this.#verifySubject(this.#firstLive + (this.#ids.length % LIVE_SUBJECTS));
      this.ledger.count("schemas");
    } catch (error) {
      if (!(error instanceof Unavailable)) throw error;
      this.ledger.count(`error registry ${error.message}`);
    }
  }

  /** @throws if the registry is unavailable */
  async verifyAll(): Promise<void> {
    for (let index = this.#firstLive; index * VERSIONS_PER_SUBJECT < this.#ids.length; index++)
      await this.#verifySubject(index);
    const { body } = await this.#call("GET", "/subjects?deleted=true");
    for (let index = 0; index < this.#deleted; index++)
      if (body.includes(`"${subjectOf(index)}"`)) this.ledger.violate("registry", `${subjectOf(index)} has reappeared`);
    await this.#register();
  }

  async #register(): Promise<void> {
    const number = this.#ids.length;
    const path = `/subjects/${subjectOf(Math.floor(number / VERSIONS_PER_SUBJECT))}/versions`;
    const { status, body } = await this.#call("POST", path, JSON.stringify({ schema: schemaOf(number) }));
    if (status !== 200) return this.ledger.violate("registry", `POST ${path} returned ${status}: ${body}`);
    const { id } = JSON.parse(body) as { id: number };
    if (id <= (this.#ids.at(-1) ?? 0)) this.ledger.violate("registry", `POST ${path} reused the ID ${id}`);
    this.#ids.push(id);
  }

  async #verifySubject(index: number): Promise<void> {
    const first = index * VERSIONS_PER_SUBJECT;
    for (const [i, id] of this.#ids.slice(first, first + VERSIONS_PER_SUBJECT).entries()) {
      const path = `/subjects/${subjectOf(index)}/versions/${i + 1}`;
      const { status, body } = await this.#call("GET", path);
      const found = JSON.parse(body) as { id?: number; schema?: string };
      if (found.id !== id || found.schema !== schemaOf(first + i))
        this.ledger.violate("registry", `GET ${path} returned ${status} ${body}, instead of the schema with ID ${id}`);
    }
  }

  async #call(method: string, path: string, payload?: string): Promise<{ status: number; body: string }> {
    const { ca, passwords } = this.secrets;
    const host = this.hosts[this.#requests++ % this.hosts.length];
    const response = await new Promise<{ status: number; body: string }>((resolve, reject) => {
      const fail = (error: NodeJS.ErrnoException) => reject(new Unavailable(error.code ?? error.name));
      const headers = { "content-type": "application/json" };
      const options = { host, port: REGISTRY_PORT, ca, auth: `app:${passwords.app}`, method, path, headers };
      request({ ...options, signal: AbortSignal.timeout(TIMEOUT_MS) }, (incoming) => {
        text(incoming).then((body) => resolve({ status: incoming.statusCode ?? 0, body }), fail);
      })
        .on("error", fail)
        .end(payload);
    });
    if (response.status >= 500) throw new Unavailable(String(response.status));
    if (response.status !== 200 && response.status !== 404)
      this.ledger.violate("registry", `${method} ${path} returned ${response.status}: ${response.body}`);
    return response;
  }
}
