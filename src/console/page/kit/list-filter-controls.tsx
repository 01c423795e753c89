/** Controls for long lists. The server filters, sorts and paginates them according to the URL's query parameters. */
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Paged } from "../../../protocol/reports/common-view-types.js";
import type { Query } from "./api.js";
import { count } from "./format.js";
import { setParams, useRoute } from "./route.js";
import type { Order } from "./table.js";

const TYPING_MS = 150;

/** @param ascending the sort keys whose default direction is ascending */
export function useList<Sort extends string>(usual: Sort, ascending: readonly Sort[]): { query: Query; order: Order } {
  const { query } = useRoute();
  const by = query.get("sort") ?? usual;
  const reverse = query.has("reverse");
  return {
    query: { search: query.get("search"), sort: query.get("sort"), reverse, offset: query.get("offset") },
    order: {
      by,
      descending: ascending.some((one) => one === by) === reverse,
      choose: (sort) => setParams({ sort, reverse: sort === by && !reverse, offset: null }),
    },
  };
}

/** Searches when typing pauses. */
export function Search(props: { label: string; value: string; onSearch: (text: string) => void }) {
  const [typed, setTyped] = useState<string | null>(null);
  const sent = useRef<string | null>(null);
  const send = (text: string) => {
    sent.current = text;
    props.onSearch(text);
  };
  useLayoutEffect(() => {
    // Discard the input only if navigation changed the value. After its own search, the user may have typed more.
    if (props.value !== sent.current) setTyped(null);
    sent.current = null;
  }, [props.value]);
  useLayoutEffect(() => {
    const timer = typed === null || typed === props.value ? undefined : setTimeout(() => send(typed), TYPING_MS);
    return () => clearTimeout(timer);
  }, [typed]);
  return (
    <input
      type="search"
      aria-label={props.label}
      placeholder={props.label}
      autocapitalize="off"
      spellcheck={false}
      value={typed ?? props.value}
      onInput={(event) => setTyped(event.currentTarget.value)}
    />
  );
}

export function Filter({ label }: { label: string }) {
  const value = useRoute().query.get("search") ?? "";
  return <Search label={label} value={value} onSearch={(search) => setParams({ search, offset: null })} />;
}

export function Toggle({ param, children }: { param: string; children: string }) {
  const isOn = useRoute().query.has(param);
  return (
    <label class="toggle">
      <input type="checkbox" checked={isOn} onChange={() => setParams({ [param]: !isOn, offset: null })} />
      {children}
    </label>
  );
}

export function Pager({ of: { rows, offset, limit, total } }: { of: Paged<unknown> }) {
  if (total <= limit && offset === 0) return null;
  // Not `disabled`: a button would lose the focus on the last page.
  const button = (text: string, to: number, exists: boolean) => (
    <button type="button" aria-disabled={!exists} onClick={() => exists && setParams({ offset: to > 0 && to })}>
      {text}
    </button>
  );
  return (
    <div class="row end">
      <span class="muted" role="status">
        {count(offset + 1)}–{count(offset + rows.length)} of {count(total)}
      </span>
      {button("Previous", offset - limit, offset > 0)}
      {button("Next", offset + limit, offset + limit < total)}
    </div>
  );
}
