import { createContext } from "preact";
import { useContext } from "preact/hooks";
import type { SessionView } from "../../../protocol/reports/console-session.js";

export const Session = createContext<SessionView | null>(null);

export function useSession(): SessionView {
  const session = useContext(Session);
  if (session === null) throw new Error("views are drawn inside the shell, once it has the session");
  return session;
}
