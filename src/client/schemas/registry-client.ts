/**
 * A typed client for any schema registry that implements Confluent's REST API.
 *
 * Each method throws NoRegistry if the cluster has no registry, RegistryResponseError for an error response, and the
 * errors of its transport. `unlessMissing` turns "not found" into null.
 */
import type { RegistryResponse } from "../../protocol/schemas/registry-request-types.js";
import { SCHEMA_LIMITS, type SchemaImport, type SchemaSource } from "../../protocol/schemas/schema-format-interface.js";
import { UserError } from "../cluster/errors.js";
import { hasRegistryCode, NoRegistry, REGISTRY_CODES, RegistryResponseError, unlessMissing } from "./errors.js";
import * as shapes from "./responses.js";
import type { Level } from "../../protocol/schemas/compatibility-levels.js";
import type { Compatibility, RegisteredSchema, Schema, Shape, SubjectVersion } from "./responses.js";
import type { RegistryTransport } from "./transport.js";

export type Version = number | "latest";

interface Deleted {
  /** Includes soft-deleted subjects and versions. */
  readonly deleted?: boolean | undefined;
}

interface Normalize {
  readonly normalize?: boolean | undefined;
}

const { field, integer, listOf, text } = shapes;

export class RegistryClient {
  constructor(readonly transport: RegistryTransport) {}

  // ---- Reading

  /** Whether there is a registry at all. */
  async exists(): Promise<boolean> {
    return (await this.transport.call({ method: "GET", target: "/schemas/types", body: "" })) !== null;
  }

  subjects({ deleted }: Deleted = {}): Promise<readonly string[]> {
    return this.#get(`/subjects${query({ deleted })}`, listOf(text));
  }

  versions(subject: string, { deleted }: Deleted = {}): Promise<readonly number[]> {
    return this.#get(`${pathOf(subject)}/versions${query({ deleted })}`, listOf(integer));
  }

  version(subject: string, version: Version, { deleted }: Deleted = {}): Promise<RegisteredSchema> {
    return this.#get(`${pathOf(subject)}/versions/${version}${query({ deleted })}`, shapes.registeredSchema);
  }

  /** For listings: also returns a latest version that the registry withholds from producers. */
  async newest(subject: string): Promise<RegisteredSchema> {
    try {
      return await this.version(subject, "latest");
    } catch (error) {
      if (!hasRegistryCode(error, REGISTRY_CODES.notPermitted)) throw error;
      return this.version(subject, (await this.versions(subject)).at(-1) ?? "latest");
    }
  }

  /** @param subject selects the context in a registry with several, because ids are unique only within a context */
  schemaById(id: number, subject?: string): Promise<Schema> {
    const hint = subject === undefined ? "" : `?subject=${encodeURIComponent(subject)}`;
    return this.#get(`/schemas/ids/${id}${hint}`, shapes.schema);
  }

  schemaByGuid(guid: string): Promise<Schema> {
    return this.#get(`/schemas/guids/${encodeURIComponent(guid)}`, shapes.schema);
  }

  /** The versions that have this id. */
  versionsOfId(id: number): Promise<readonly SubjectVersion[]> {
    return this.#get(`/schemas/ids/${id}/versions`, listOf(shapes.subjectVersion));
  }

  /** The ids of the schemas that refer to this version. */
  referencedBy(subject: string, version: Version): Promise<readonly number[]> {
    return this.#get(`${pathOf(subject)}/versions/${version}/referencedby`, listOf(integer));
  }

  /** @returns null if the subject does not have this schema */
  lookUp(subject: string, schema: Schema, { normalize }: Normalize = {}): Promise<RegisteredSchema | null> {
    const target = `${pathOf(subject)}${query({ normalize })}`;
    return unlessMissing(this.#call("POST", target, bodyOf(schema), shapes.registeredSchema));
  }

  /**
   * Checks compatibility at the subject's level, as a registration would.
   * @param version checks only against this version
   */
  async check(subject: string, schema: Schema, version?: Version): Promise<Compatibility> {
    const target = `/compatibility${pathOf(subject)}/versions${version === undefined ? "" : `/${version}`}`;
    return this.#call("POST", `${target}?verbose=true`, bodyOf(schema), shapes.compatibility);
  }

  /** Returns the default compatibility level. */
  defaultLevel(): Promise<Level> {
    return this.#get("/config", shapes.level);
  }

  /** @returns null if the subject does not override the compatibility level */
  levelOf(subject: string): Promise<Level | null> {
    return unlessMissing(this.#get(`/config/${encodeURIComponent(subject)}`, shapes.level));
  }

  /** Returns the effective settings. @param subject null for the whole registry */
  config(subject: string | null): Promise<{ readonly [name: string]: unknown }> {
    const target = subject === null ? "/config" : `/config/${encodeURIComponent(subject)}?defaultToGlobal=true`;
    return this.#get(target, (json) => (typeof json === "object" ? { ...json } : {}));
  }

  /** Returns the effective mode. @param subject null for the whole registry */
  mode(subject: string | null): Promise<string> {
    const target = subject === null ? "/mode" : `/mode/${encodeURIComponent(subject)}?defaultToGlobal=true`;
    return this.#get(target, (json) => text(field(json, "mode")));
  }

  /** Fetches all schemas that a schema references, transitively, and returns the input for a SchemaFormat's parser. */
  async sourceOf(schema: Pick<Schema, "text" | "references">): Promise<SchemaSource> {
    const imports: SchemaImport[] = [];
    const seen = new Set<string>();
    const visit = async ({ references }: Pick<Schema, "references">): Promise<void> => {
      for (const { name, subject, version } of references) {
        if (seen.has(name)) continue;
        if (seen.add(name).size > SCHEMA_LIMITS.imports)
          throw new UserError(`the schema refers to more than ${SCHEMA_LIMITS.imports} other schemas`);
        const imported = await this.version(subject, version, { deleted: true });
        await visit(imported);
        imports.push({ name, text: imported.text });
      }
    };
    await visit(schema);
    return { text: schema.text, imports };
  }

  // ---- Writing

  /** @returns the schema id, even if the schema was already registered under the subject */
  register(subject: string, schema: Schema, { normalize }: Normalize = {}): Promise<number> {
    const target = `${pathOf(subject)}/versions${query({ normalize })}`;
    return this.#call("POST", target, bodyOf(schema), (json) => integer(field(json, "id")));
  }

  setLevel(subject: string, level: Level): Promise<void> {
    return this.#call("PUT", `/config/${encodeURIComponent(subject)}`, { compatibility: level }, () => undefined);
  }

  /** Resets the subject to the default compatibility level. */
  removeLevel(subject: string): Promise<void> {
    return this.#call("DELETE", `/config/${encodeURIComponent(subject)}`, null, () => undefined);
  }

  /** A permanent deletion requires a prior soft deletion. @returns the deleted versions */
  deleteSubject(subject: string, { permanent = false } = {}): Promise<readonly number[]> {
    return this.#call("DELETE", `${pathOf(subject)}${query({ permanent })}`, null, listOf(integer));
  }

  deleteVersion(subject: string, version: number, { permanent = false } = {}): Promise<number> {
    return this.#call("DELETE", `${pathOf(subject)}/versions/${version}${query({ permanent })}`, null, integer);
  }

  #get<T>(target: string, shape: Shape<T>): Promise<T> {
    return this.#call("GET", target, null, shape);
  }

  async #call<T>(method: string, target: string, body: object | null, shape: Shape<T>): Promise<T> {
    const { name } = this.transport;
    const response = await this.transport.call({ method, target, body: body === null ? "" : JSON.stringify(body) });
    if (response === null) throw new NoRegistry();
    if (response.status < 200 || response.status >= 300) throw responseError(name, response);
    try {
      return shape(JSON.parse(response.body));
    } catch {
      throw new UserError(`${name} did not return a valid schema registry response (${method} ${target})`);
    }
  }
}

const pathOf = (subject: string) => `/subjects/${encodeURIComponent(subject)}`;

function query(flags: { readonly [name: string]: boolean | undefined }): string {
  const set = Object.keys(flags).filter((name) => flags[name] === true);
  return set.length === 0 ? "" : `?${set.map((name) => `${name}=true`).join("&")}`;
}

/** Omits `schemaType` and `references` if possible, because registries that predate Protobuf support reject them. */
function bodyOf({ type, text, references }: Schema): object {
  return { schema: text, ...(type !== "AVRO" && { schemaType: type }), ...(references.length > 0 && { references }) };
}

function responseError(name: string, { status, body }: RegistryResponse): RegistryResponseError {
  try {
    const json: unknown = JSON.parse(body);
    const [code, detail] = [integer(field(json, "error_code")), text(field(json, "message"))];
    const advice = code === 404 ? "; check the path of its URL" : "";
    return new RegistryResponseError(`${name}: ${detail}${advice}`, status, code, detail);
  } catch {
    const detail = `HTTP status ${status}`;
    return new RegistryResponseError(
      `${name} did not return a valid schema registry response: ${detail}`,
      status,
      status,
      detail,
    );
  }
}
