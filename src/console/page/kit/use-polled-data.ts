/** A hook that fetches a view's data from the server, and polls for updates while the browser tab is visible. */
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Live } from "../../../protocol/reports/common-view-types.js";
import { ApiError, get, messageOf, onNews, type Query, queryText } from "./api.js";

const REFRESH_MS = 2_000;
/** Retries after a 403 are infrequent, because brokers log every denied request. */
const FORBIDDEN_RETRY_MS = 60_000;

export interface View<T> {
  /**
   * The latest response. It is kept while the server or cluster is unavailable, and cleared if the request is rejected.
   */
  readonly data: T | undefined;
  readonly error: string | null;
  /** The error's HTTP status: see `ApiError`. */
  readonly status: number | null;
  /** Whether the current query has no response yet. `data` may then belong to an earlier query. */
  readonly loading: boolean;
  readonly refresh: () => void;
}

type Last<T> = Pick<View<T>, "data" | "error" | "status"> & { readonly key: string | null };

/**
 * Polls with one request in flight at a time. The delay starts when the response arrives, so a slow cluster is polled
 * less often. The delay is the greater of the response's `nextMs` and `everyMs`.
 *
 * @param route the API route, or null to send no requests
 */
export function useView<T>(route: string | null, query: Query = {}, { poll = true, everyMs = 0 } = {}): View<T> {
  const key = route === null ? null : `${route}${queryText(query)}`;
  const [last, setLast] = useState<Last<T>>({ key: null, data: undefined, error: null, status: null });
  const [round, setRound] = useState(0);
  const refresh = () => setRound((before) => before + 1);
  const pauseMs = useRef(everyMs);
  pauseMs.current = everyMs;
  const isPaused = !useVisible() && poll;

  useLayoutEffect(() => onNews("changed", refresh), []);
  // Not `useEffect`, or each request would wait until the browser has painted.
  useLayoutEffect(() => {
    if (route === null || (isPaused && last.key === key)) return;
    const stop = new AbortController();
    let timer: number | undefined;
    const again = (afterMs: number) => {
      if (!isPaused) timer = setTimeout(() => void load(), afterMs);
    };
    const load = async () => {
      try {
        const data = await get<T>(route, query, stop.signal);
        if (stop.signal.aborted) return;
        setLast({ key, data, error: null, status: null });
        if (poll) again(Math.max((data as Partial<Live> | null)?.nextMs ?? 0, pauseMs.current) || REFRESH_MS);
      } catch (error) {
        if (stop.signal.aborted) return;
        const status = error instanceof ApiError ? error.status : 0;
        const passes = status === 0 || status === 429 || status >= 500;
        setLast((before) => {
          const data = passes && before.key === key ? before.data : undefined;
          return { key, data, error: messageOf(error), status };
        });
        if (poll || status === 0) again(Math.max(pauseMs.current, status === 403 ? FORBIDDEN_RETRY_MS : REFRESH_MS));
      }
    };
    void load();
    return () => {
      stop.abort();
      clearTimeout(timer);
    };
  }, [key, round, isPaused, poll]);

  const loading = key !== null && last.key !== key;
  return { data: last.data, error: loading ? null : last.error, status: last.status, loading, refresh };
}

/** Whether the page's tab is shown. */
export function useVisible(): boolean {
  const [visible, setVisible] = useState(!document.hidden);
  useLayoutEffect(() => {
    const read = () => setVisible(!document.hidden);
    document.addEventListener("visibilitychange", read);
    return () => document.removeEventListener("visibilitychange", read);
  }, []);
  return visible;
}
