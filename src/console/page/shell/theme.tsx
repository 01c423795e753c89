/** The dark or light theme, which follows the system preference unless the user overrides it. */
import { useState } from "preact/hooks";

const KEY = "kontiki-theme";
const systemTheme = () => (matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light");
const shownTheme = () => document.documentElement.dataset["theme"] ?? systemTheme();
const otherTheme = () => (shownTheme() === "dark" ? "light" : "dark");

export function restoreTheme(): void {
  withStorage((storage) => show(storage.getItem(KEY)));
}

export function ThemeSwitch() {
  const [, setChosen] = useState<string | null>(null);
  const change = () => {
    const chosen = otherTheme() === systemTheme() ? null : otherTheme();
    show(chosen);
    withStorage((storage) => (chosen === null ? storage.removeItem(KEY) : storage.setItem(KEY, chosen)));
    setChosen(chosen);
  };
  return (
    <button type="button" class="quiet icon" title={`Switch to ${otherTheme()} colours`} onClick={change}>
      <svg viewBox="0 0 16 16" aria-hidden="true">
        <circle cx="8" cy="8" r="6.5" fill="none" stroke="currentColor" stroke-width="1.4" />
        <path d="M8 1.5a6.5 6.5 0 010 13z" fill="currentColor" />
      </svg>
      <span class="unseen">Switch to {otherTheme()} colours</span>
    </button>
  );
}

function show(theme: string | null): void {
  if (theme === null) delete document.documentElement.dataset["theme"];
  else document.documentElement.dataset["theme"] = theme;
}

function withStorage(use: (storage: Storage) => void): void {
  try {
    use(localStorage);
  } catch {
    // The browser forbids storage: the choice lasts until the page is closed.
  }
}
