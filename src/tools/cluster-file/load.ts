/** Reads a cluster's file and the passwords that it names from this machine. */
import { decodeText } from "../../platform/base/text-file.js";
import { readInputFile } from "../../platform/host/disk/input-file.js";
import { absolutePath, environment, pathBeside } from "../../platform/host/process/process.js";
import type { ClusterFile, Problem, WantedUser } from "./cluster-file.js";
import { readClusterFile } from "./read.js";

export const FILE_MAX_BYTES = 16 * 2 ** 20;
const PASSWORD_MAX_BYTES = 4_096;

export interface LoadedFile {
  /** For messages. */
  readonly path: string;
  readonly file: ClusterFile;
  /** By user. */
  readonly passwords: ReadonlyMap<string, string>;
  /** Nothing may be applied unless this is empty. */
  readonly problems: readonly Problem[];
}

export interface LoadOptions {
  /** In place of the file's content. Relative paths in it begin at the working directory. */
  readonly bytes?: Uint8Array;
  /** Leaves out what the caller has no use for, before passwords are read. */
  readonly select?: (file: ClusterFile) => ClusterFile;
}

export function loadClusterFile(path: string, { bytes, select = (all) => all }: LoadOptions = {}): LoadedFile {
  const content = bytes ?? readInputFile(absolutePath(path), FILE_MAX_BYTES);
  const read = readClusterFile("wrong" in content ? new Uint8Array() : content);
  const problems = "wrong" in content ? [{ line: null, message: content.wrong }] : [...read.problems];
  const file = select(read.file);
  const folder = bytes === undefined ? pathBeside(absolutePath(path), "..") : absolutePath(".");
  const passwords = new Map<string, string>();
  for (const { line, name, password } of file.users) {
    if (password === null) continue;
    const found = passwordOf(password, folder);
    if (typeof found === "string") passwords.set(name, found);
    else problems.push({ line, message: `user ${name}: ${found.wrong}` });
  }
  return { path, file, passwords, problems };
}

function passwordOf(source: NonNullable<WantedUser["password"]>, folder: string): string | { readonly wrong: string } {
  let text = source.from === "env" ? environment()[source.text] : source.text;
  if (text === undefined) return { wrong: `the environment has no variable ${source.text}` };
  if (source.from === "file") {
    const bytes = readInputFile(pathBeside(folder, text), PASSWORD_MAX_BYTES);
    if ("wrong" in bytes) return bytes;
    text = decodeText(bytes).text;
  }
  const password = text.replace(/\r?\n$/, ""); // editors and `echo` add it
  const what = source.from === "text" ? "the password" : source.text;
  if (password === "") return { wrong: `${what} is empty; a password has at least one character` };
  if (password.length > PASSWORD_MAX_BYTES) return { wrong: `${what} is longer than any password` };
  return /[\r\n\0]/.test(password) ? { wrong: `${what} has several lines; a password is one` } : password;
}
