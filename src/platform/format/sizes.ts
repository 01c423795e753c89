/** Sizes in bytes, as people write and read them. */

/** `1.4 GiB`. */
export function sizeText(bytes: number): string {
  const power = bytes < 1_024 ? 0 : Math.min(4, Math.floor(Math.log2(bytes) / 10));
  const value = bytes / 1_024 ** power;
  return `${power === 0 || value >= 100 ? Math.round(value) : value.toFixed(1).replace(/\.0$/, "")} ${["bytes", "KiB", "MiB", "GiB", "TiB"][power] ?? ""}`;
}
