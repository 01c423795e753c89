import { useLayoutEffect } from "preact/hooks";

/** Binds keyboard shortcuts. A focused control keeps its own keys, except that arrows on the slider move by steps. */
export function useKeys(actions: { readonly [key: string]: () => void }): void {
  useLayoutEffect(() => {
    const onKey = (event: KeyboardEvent) => {
      const action = actions[event.key];
      const owners = event.key === " " ? "button, select, [type=checkbox]" : "select, [type=radio]";
      if (action === undefined || event.metaKey || (event.altKey && event.key.startsWith("Arrow"))) return;
      if (event.target instanceof Element && event.target.matches(owners)) return;
      event.preventDefault();
      action();
    };
    document.addEventListener("keydown", onKey);
    return () => document.removeEventListener("keydown", onKey);
  });
}
