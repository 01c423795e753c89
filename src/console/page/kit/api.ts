/** Sends requests to the console server. Events that affect the whole page are dispatched on `window`: see `onNews`. */
import type { ErrorView } from "../../../protocol/reports/console-session.js";

export type Query = { readonly [name: string]: string | number | boolean | null | undefined };

export class ApiError extends Error {
  /** @param status the HTTP status, or 0 if no response arrived */
  constructor(
    readonly status: number,
    message: string,
  ) {
    super(message);
  }
}

/** Page-wide events: the server responded, is unreachable, requires a login, or applied a change. */
export type News = "answered" | "away" | "logged-out" | "changed";

/** @returns a function that removes the listener */
export function onNews(news: News, listener: () => void): () => void {
  addEventListener(`kontiki-${news}`, listener);
  return () => removeEventListener(`kontiki-${news}`, listener);
}

const announce = (news: News) => void dispatchEvent(new Event(`kontiki-${news}`));

/** The inactivity timeout. It exceeds both the server's timeout for an unresponsive cluster and its long-poll time. */
const TIMEOUT_MS = 45_000;
const DOUBT_MS = 4_000;

export async function get<T>(route: string, query: Query = {}, signal?: AbortSignal): Promise<T> {
  const doubt = setTimeout(probe, DOUBT_MS);
  return request<T>(`${route}${queryText(query)}`, {}, signal).finally(() => clearTimeout(doubt));
}

/** Distinguishes a slow cluster from a frozen console node: a running node serves the `session` route immediately. */
function probe(): void {
  if (document.hidden) return;
  const stop = new AbortController();
  const silence = setTimeout(() => {
    stop.abort();
    announce("away");
  }, DOUBT_MS);
  request("session", {}, stop.signal)
    .catch(() => undefined)
    .finally(() => clearTimeout(silence));
}

/** Sends a read-only request by POST, for parameters that are too long for a URL. */
export function read<T>(route: string, body: unknown, signal?: AbortSignal): Promise<T> {
  const headers = { "content-type": "application/json" };
  return request<T>(route, { method: "POST", headers, body: JSON.stringify(body) }, signal);
}

/** Sends a request that changes state, and then makes all views reload. */
export async function post<T = unknown>(route: string, body: unknown = {}, signal?: AbortSignal): Promise<T> {
  const response = await read<T>(route, body, signal).catch((error: unknown) => {
    if (!(error instanceof ApiError) || error.status !== 0) throw error;
    throw new ApiError(0, `${error.message} The change may still have been applied: check before you try again.`);
  });
  announce("changed");
  return response;
}

export const messageOf = (error: unknown) => (error instanceof Error ? error.message : String(error));

export function queryText(query: Query): string {
  const given = Object.entries(query).filter(([, value]) => value !== undefined && value !== null && value !== false);
  return given.length === 0 ? "" : `?${new URLSearchParams(given.map(([name, value]) => [name, String(value)]))}`;
}

async function request<T>(path: string, init: RequestInit, signal?: AbortSignal): Promise<T> {
  const timeout = new AbortController();
  const signals = [timeout.signal, ...(signal === undefined ? [] : [signal])];
  let timer: ReturnType<typeof setTimeout> | undefined;
  let hasHeaders = false;
  const abort = () => timeout.abort();
  const onProgress = () => {
    clearTimeout(timer);
    if (!timeout.signal.aborted) timer = setTimeout(onSilence, TIMEOUT_MS);
  };
  // The page cannot observe the progress of its upload or of the server's transfers from brokers. A live server times
  // those out itself, so only its liveness is checked. A hidden page postpones the check until it is visible.
  const onSilence = () => {
    if (hasHeaders || path === "session") abort();
    else if (document.hidden) onProgress();
    else request("session", {}, AbortSignal.timeout(DOUBT_MS)).then(onProgress, abort);
  };
  onProgress();
  let response: Response;
  let body: unknown;
  try {
    response = await fetch(`api/${path}`, { ...init, signal: AbortSignal.any(signals) });
    hasHeaders = true;
    body = JSON.parse(await textOf(response, onProgress)); // a proxy's error page counts as no response
  } catch (error) {
    if (signal?.aborted === true) throw error;
    announce("away");
    throw new ApiError(0, "The console's node does not respond.");
  } finally {
    clearTimeout(timer);
    abort();
  }
  announce("answered");
  if (response.status === 401) announce("logged-out");
  if (response.ok) return body as T;
  throw new ApiError(response.status, (body as Partial<ErrorView> | null)?.error ?? `HTTP ${response.status}`);
}

async function textOf({ body }: Response, onProgress: () => void): Promise<string> {
  const reader = body?.pipeThrough(new TextDecoderStream()).getReader();
  for (let text = ""; ;) {
    onProgress();
    const chunk = await reader?.read();
    if (chunk === undefined || chunk.done) return text;
    text += chunk.value;
  }
}
