/** The C library of 64-bit Linux, for system calls that Node does not have. It is reached by an optional native package. */
type Library = ReturnType<typeof import("koffi").load>;

/** @param declare gets the calls that are needed. @returns null on other systems, and without the package */
export function withSystemLibrary<T>(declare: (library: Library) => T): T | null {
  if (process.platform !== "linux" || !process.arch.endsWith("64")) return null;
  try {
    return declare((require("koffi") as typeof import("koffi")).load(null));
  } catch {
    return null; // not installed for this platform
  }
}
