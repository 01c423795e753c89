/** The C library of 64-bit Linux, for system calls that Node does not have. It is reached by an optional native package. */
export type Library = ReturnType<typeof import("koffi").load>;

/**
 * @param declare gets the calls that are needed
 * @param file a shared library, in place of the symbols that the process has already
 * @returns null on other systems, and without the package
 */
export function withSystemLibrary<T>(declare: (library: Library) => T, file: string | null = null): T | null {
  if (process.platform !== "linux" || !process.arch.endsWith("64")) return null;
  try {
    return declare((require("koffi") as typeof import("koffi")).load(file));
  } catch {
    return null; // not installed for this platform
  }
}
