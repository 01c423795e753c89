/** Loads the tests' delaying relay, which is TypeScript and not part of the build. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import ts from "typescript";

const source = readFileSync(join(import.meta.dirname, "../../platform/host/far-relay.ts"), "utf8");
const compiled = ts.transpile(source, { module: "esnext", target: "esnext" });

export const { FarRelay } = await import(`data:text/javascript,${encodeURIComponent(compiled)}`);
