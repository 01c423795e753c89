/** Reads a file specified by the user. */
export { readFileOf } from "../../platform/host/disk/read-user-file.js";
