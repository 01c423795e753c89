/** A loopback console for a cluster without authentication, served by a separate process such as `kontiki dev`. */
import type { Remote } from "../../platform/world/network.js";
import type { ApiSettings, LogLine } from "./worker-message-types.js";
import { ApiThread } from "./api-thread.js";
import { serveConsole } from "./serve.js";

export interface LocalConsole {
  readonly url: string;
  close(): Promise<void>;
}

/** @throws NetworkFault "address-in-use", "failed" */
export async function serveLocalConsole(options: {
  /** 0 selects any free port. */
  readonly port: number;
  /** Empty if there is no cluster. */
  readonly bootstrap: readonly Remote[];
  readonly allowsChanges?: boolean;
  readonly fixed?: ApiSettings["fixed"];
  readonly log?: (line: LogLine) => void;
}): Promise<LocalConsole> {
  const { port, bootstrap, fixed = {}, log = () => undefined } = options;
  const hasCluster = bootstrap.length > 0;
  const allowsChanges = hasCluster && options.allowsChanges !== false;
  const server = await serveConsole({
    at: { host: "localhost", port },
    tls: null,
    hasLogins: false,
    names: [],
    urls: [],
    api: new ApiThread({ mechanisms: [], subjectClaim: "sub", allowsChanges, hasCluster, fixed }, log),
    cluster: () => ({ bootstrap }),
  });
  return { url: `http://127.0.0.1:${server.port}`, close: () => server.close() };
}
