/** Compares paths as text, ignoring repeated and trailing slashes and `.` segments. */
export function isSamePath(a: string, b: string): boolean {
  const normalized = (path: string) => path.replaceAll(/\/(\.?\/)+/g, "/").replace(/(.)\/\.?$/, "$1");
  return normalized(a) === normalized(b);
}
