import { basename } from "node:path";

/** Where a root file system without `ld.so.cache` needs a shared library that this machine has at `path`. */
export const libraryPath = (path) => (/^(\/usr)?\/lib(64)?\//.test(path) ? path : `/usr/lib/${basename(path)}`);
