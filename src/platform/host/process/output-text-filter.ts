/** A process-wide filter for human-readable messages, set by the one command that the process runs. */
type MessageFilter = (text: string) => string;

let current: MessageFilter | null = null;

export function setMessageFilter(filter: MessageFilter | null): void {
  current = filter;
}

/** Never for JSON, records or files. */
export const filterMessage = (text: string): string => current?.(text) ?? text;
