/**
 * Client-side routing by URL fragment, such as `#/topics/orders/records?key=paris`. Browsers do not send the fragment,
 * so it never appears in a server's log.
 */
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

/** Returns a query parameter's value ("" if absent) and its setter. */
export function useParam(name: string): readonly [string, (value: string) => void] {
  return [useRoute().query.get(name) ?? "", (value) => setParams({ [name]: value })];
}

/** Updates query parameters in place, or as a new history entry. An empty value removes the parameter. */
export function setParams(changes: Query, { addsHistory = false } = {}): void {
  const { path, query } = parse(location.hash);
  const entries = Object.entries({ ...Object.fromEntries(query), ...changes }).filter(([, value]) => value !== "");
  const target = href(path, Object.fromEntries(entries));
  history[addsHistory && target !== location.hash ? "pushState" : "replaceState"](null, "", target);
  dispatchEvent(new HashChangeEvent("hashchange"));
}

function parse(hash: string): Route {
  const [, path = "", query = ""] = /^#?\/?([^?]*)\??(.*)$/s.exec(hash) ?? [];
  return { path: path === "" ? [] : path.split("/").map(decoded), query: new URLSearchParams(query) };
}

/** Decodes a path segment. A segment with an invalid `%` escape is returned unchanged. */
function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}
