/**
 * `kontiki control`: sends one request to the control API, for environments without curl, such as the container image.
 */
import { askLocally } from "../../platform/host/http/loopback-json-api.js";
import { exitCode, onOutputClosed, print, printError } from "../../platform/host/process/args-env-stdio.js";
import { NetworkFault } from "../../platform/world/network.js";
import { USAGE } from "../command.js";
import { UserError, UsageError } from "../../client/cluster/errors.js";

export interface ControlOptions {
  readonly port: number;
  readonly ascii?: boolean;
}

interface Request {
  readonly method: string;
  readonly path: string;
  readonly json: string | undefined;
}

/** The HTTP statuses that indicate an invalid request. */
const WRONG: readonly number[] = [400, 404, 405, 413];

export async function control({ method, path, json = "" }: Request, { port, ascii }: ControlOptions): Promise<void> {
  if (!/^(GET|POST|DELETE)$/i.test(method)) throw new UsageError(`${method}: the method must be GET, POST or DELETE`);
  if (!/^\/[!-~]*$/.test(path))
    throw new UsageError(
      `${path}: the path must begin with /, and spaces and non-ASCII characters must be percent-encoded`,
    );
  const request = { method: method.toUpperCase(), target: path, body: Buffer.from(json) };
  const { status, body } = await askLocally(port, request).catch((error: unknown) => {
    if (!(error instanceof NetworkFault) || error.code !== "refused") throw error;
    throw new UserError(`nothing is listening on port ${port}: start "kontiki dev --control ${port}"`);
  });
  const response = parsed(body, port);
  onOutputClosed(() => undefined);
  if (status === 200) return print(ascii === true ? escaped(body) : body);
  // Printed directly, because `fail` would add advice for error names in the text.
  printError(`kontiki: ${String(response?.error ?? `status ${status}`)}\n`);
  exitCode(WRONG.includes(status) ? USAGE : 1);
}

function parsed(body: string, port: number): { readonly error?: unknown } | null {
  try {
    return JSON.parse(body) as { readonly error?: unknown } | null;
  } catch {
    throw new UserError(`the server on port ${port} is not the control API of "kontiki dev --control"`);
  }
}

const escaped = (json: string): string =>
  json.replace(/[\u0080-\uffff]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);
