/** Where the page is: the address's fragment, as `#/topics/orders/records?key=paris`. It never reaches a server or its log. */
import { useLayoutEffect, useState } from "preact/hooks";
import { type Query, queryText } from "./api.js";

export interface Route {
  readonly path: readonly string[];
  readonly query: URLSearchParams;
}

export const href = (path: readonly string[], query: Query = {}) =>
  `#/${path.map(encodeURIComponent).join("/")}${queryText(query)}`;

export const topicHref = (name: string, tab?: string, query?: Query) =>
  href(tab === undefined ? ["topics", name] : ["topics", name, tab], query);
export const partitionHref = (topic: string, partition: number) =>
  href(["topics", topic, "partitions", `${partition}`]);
export const groupHref = (id: string, tab?: string) => href(tab === undefined ? ["groups", id] : ["groups", id, tab]);
export const subjectHref = (name: string, query?: Query) => href(["schemas", name], query);

export function go(path: readonly string[], query?: Query): void {
  location.hash = href(path, query);
}

export function useRoute(): Route {
  const [, setHash] = useState(location.hash);
  useLayoutEffect(() => {
    const read = () => setHash(location.hash);
    read();
    addEventListener("hashchange", read);
    return () => removeEventListener("hashchange", read);
  }, []);
  return parse(location.hash);
}

/** A value of the query, and "" if there is none. */
export function useParam(name: string): readonly [string, (value: string) => void] {
  return [useRoute().query.get(name) ?? "", (value) => setParams({ [name]: value })];
}

/** Changes these values of the query and keeps the others; an empty one is removed. The history gets no new entry. */
export function setParams(changes: Query): void {
  const { path, query } = parse(location.hash);
  const entries = Object.entries({ ...Object.fromEntries(query), ...changes }).filter(([, value]) => value !== "");
  history.replaceState(null, "", href(path, Object.fromEntries(entries)));
  dispatchEvent(new HashChangeEvent("hashchange"));
}

function parse(hash: string): Route {
  const [, path = "", query = ""] = /^#?\/?([^?]*)\??(.*)$/s.exec(hash) ?? [];
  return { path: path === "" ? [] : path.split("/").map(decoded), query: new URLSearchParams(query) };
}

/** A `%` that somebody typed stays what it is. */
function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}
