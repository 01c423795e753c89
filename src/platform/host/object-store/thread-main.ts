/** The entry point of the thread that thread-object-store.ts starts. */
import type { ObjectStore } from "../../world/object-store.js";
import { threadSide } from "../threads/thread.js";
import { openObjectStore } from "./open.js";

const side = threadSide((value) => (ArrayBuffer.isView(value) ? [value.buffer as ArrayBuffer] : []));
if (side !== null) {
  const store = openObjectStore(side.data as string);
  side.handle("put", (given) => store.put(...(given as Parameters<ObjectStore["put"]>)));
  side.handle("get", (given) => store.get(...(given as Parameters<ObjectStore["get"]>)));
  side.handle("list", (given) => store.list(...(given as Parameters<ObjectStore["list"]>)));
  side.handle("remove", (given) => store.remove(...(given as Parameters<ObjectStore["remove"]>)));
}
