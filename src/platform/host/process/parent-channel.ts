/** The channel of a child process to its parent (child.ts): plain data in both directions. */

export function onParentMessage(callback: (fact: unknown) => void): void {
  process.on("message", callback);
}

/** No effect without a parent. */
export function sendToParent(fact: { readonly [name: string]: unknown }): void {
  if (process.connected) process.send?.(fact);
}
