/** Lines for a person, on standard error: standard output has the result alone. */
import { printError } from "../../platform/host/process/process.js";
import { filterMessage } from "../../platform/host/process/message-filter.js";

export const printLine = (text: string): void => printError(`${filterMessage(text)}\n`);
export const note = (text: string): void => printLine(`note: ${text}`);
