/** The process-wide rewriting of messages for people. A process runs one command, which sets it. */
type MessageFilter = (text: string) => string;

let current: MessageFilter | null = null;

export function setMessageFilter(filter: MessageFilter | null): void {
  current = filter;
}

/** Never for JSON, records or files. */
export const filterMessage = (text: string): string => current?.(text) ?? text;
