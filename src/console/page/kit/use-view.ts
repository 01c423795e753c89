/** A view of the server, kept fresh for as long as somebody can see it. */
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Live } from "../../../protocol/reports/live.js";
import { ApiError, get, messageOf, onNews, type Query, queryText } from "./api.js";

const REFRESH_MS = 2_000;
/** Each refused request is a line in the brokers' logs. */
const FORBIDDEN_RETRY_MS = 60_000;

export interface View<T> {
  /** The last answer. It stays while the server or the cluster is away, and goes when the server refuses. */
  readonly data: T | undefined;
  readonly error: string | null;
  /** Of the error: see `ApiError`. */
  readonly status: number | null;
  /** This query has no answer yet; `data` may be of an earlier one. */
  readonly loading: boolean;
  readonly refresh: () => void;
}

type Last<T> = Pick<View<T>, "data" | "error" | "status"> & { readonly key: string | null };

/**
 * One request at a time: the pause begins with the answer, so a slow cluster is asked less often. It lasts the answer's `nextMs`, and `everyMs` at least.
 *
 * @param route null: nothing is asked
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
