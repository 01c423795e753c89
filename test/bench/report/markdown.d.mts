/** The part of markdown.mjs that typed benchmarks use. */
import type { Results } from "./results.mjs";

export function conditionsText(results: Results, lead?: string): string;
