/** Values that people type into a form, read as the options of commands are. */
import { UsageError } from "../../client/cluster/errors.js";

/** Null for an empty field. @throws UsageError that names the field */
export function typed<T>(field: string, text: string, read: (text: string) => T): T | null {
  try {
    return text.trim() === "" ? null : read(text.trim());
  } catch (error) {
    throw error instanceof UsageError ? new UsageError(`${field}: ${error.message}`) : error;
  }
}
