/** Requests to the console's server. What concerns the whole page is announced on the window: see `onNews`. */
import type { ErrorView } from "../../../protocol/reports/session.js";

export type Query = { readonly [name: string]: string | number | boolean | null | undefined };

export class ApiError extends Error {
  /** @param status of HTTP, and 0 where no answer came */
  constructor(
    readonly status: number,
    message: string,
  ) {
    super(message);
  }
}

/** The server answers, or does not; it wants a login; a change was made. */
export type News = "answered" | "away" | "logged-out" | "changed";

/** @returns what ends the listening */
export function onNews(news: News, listener: () => void): () => void {
  addEventListener(`kontiki-${news}`, listener);
  return () => removeEventListener(`kontiki-${news}`, listener);
}

const announce = (news: News) => void dispatchEvent(new Event(`kontiki-${news}`));

/** Longest time without progress. It exceeds how long the server waits for a silent cluster, or holds a long poll. */
const TIMEOUT_MS = 45_000;
const DOUBT_MS = 4_000;

export async function get<T>(route: string, query: Query = {}, signal?: AbortSignal): Promise<T> {
  const doubt = setTimeout(probe, DOUBT_MS);
  return request<T>(`${route}${queryText(query)}`, {}, signal).finally(() => clearTimeout(doubt));
}

/** A slow answer may be due to the cluster, or to a frozen node: the session comes at once from one that runs. */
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

/** A question that is too long for an address. It changes nothing. */
export function read<T>(route: string, body: unknown, signal?: AbortSignal): Promise<T> {
  const headers = { "content-type": "application/json" };
  return request<T>(route, { method: "POST", headers, body: JSON.stringify(body) }, signal);
}

/** A change: all views ask again after it. */
export async function post<T = unknown>(route: string, body: unknown = {}, signal?: AbortSignal): Promise<T> {
  const answer = await read<T>(route, body, signal).catch((error: unknown) => {
    if (!(error instanceof ApiError) || error.status !== 0) throw error;
    throw new ApiError(0, `${error.message} The change may still have been applied: check before you try again.`);
  });
  announce("changed");
  return answer;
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
  // The page sees neither its upload nor the server's transfers from brokers. A server that is alive times those out.
  // A hidden page sends nothing, so it checks the server once it is visible again.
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
    body = JSON.parse(await textOf(response, onProgress)); // a proxy's page of errors is no answer either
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
