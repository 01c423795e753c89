/**
 * Windows has no signals that another process could handle: `kill` terminates it immediately. So our processes are
 * asked to stop over the IPC channel to their parent, and treat that like the signal.
 */
type AskedSignal = "SIGINT" | "SIGTERM";

const NAME = "kontiki-stop";

/** The message to send instead of a signal; null if the signal itself is to be sent. */
export function stopMessage(platform: NodeJS.Platform, signal: string): { readonly [NAME]: string } | null {
  return platform === "win32" && isAsked(signal) ? { [NAME]: signal } : null;
}

/** Null for other messages. */
export function stopAsked(message: unknown): AskedSignal | null {
  if (typeof message !== "object" || message === null || !(NAME in message)) return null;
  const signal = message[NAME];
  return isAsked(signal) ? signal : null;
}

function isAsked(signal: unknown): signal is AskedSignal {
  return signal === "SIGINT" || signal === "SIGTERM";
}
