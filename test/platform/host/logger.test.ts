import { describeLogger } from "../conformance/logger.js";
import { hostWorldFactory } from "./world-factory.js";

describeLogger("Node, pino", async () => {
  const worlds = await hostWorldFactory();
  return { worlds, lines: () => worlds.lines.map((line) => JSON.parse(line) as { readonly [field: string]: unknown }) };
});
