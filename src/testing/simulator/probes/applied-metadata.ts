/** Compares the metadata that nodes have applied with the committed metadata at the same position. */
import { crc32cParts } from "../../../platform/base/crc32c.js";
import type { ClusterImage } from "../../../controller/metadata/image-implementation.js";
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import { snapshotBlocks } from "../../../controller/metadata/snapshot.js";
import type { SimNode } from "../cluster/node.js";
import type { MetadataProbe } from "./metadata-probe.js";

/** Nodes' metadata is compared at every second scan. */
const EVERY = 2;

export class AppliedMetadata {
  #scans = 0;
  readonly #sums = new Map<number, number>();
  /** Node → last position that was compared. */
  readonly #compared = new Map<string, number>();
  readonly #positions = new Map<string, { readonly of: object; readonly position: number }>();

  constructor(
    readonly metadata: MetadataProbe,
    readonly violate: (text: string) => void,
  ) {}

  /** Checksum of the committed metadata at a position; null if it is no longer kept. */
  sumAt(position: number): number | null {
    const known = this.#sums.get(position);
    if (known !== undefined) return known;
    const image = position === 0 ? undefined : this.metadata.at(position);
    if (image === undefined) return null;
    const sum = sumOf(image);
    this.#sums.set(position, sum);
    return sum;
  }

  /** Called once a second. */
  scan(nodes: readonly SimNode[]): void {
    if (this.#scans++ % EVERY !== 0) return;
    for (const { id, isUp, current } of nodes) {
      if (!isUp || current === null) continue;
      const { controller, broker } = current;
      if (controller !== null) this.#compare(`controller ${id}`, current, controller.inspect().image);
      if (broker !== null) this.#compare(`broker ${id}`, current, broker.inspect().image);
    }
  }

  #compare(who: string, process: object, image: MetadataImage): void {
    const position = Number(image.position);
    const before = this.#positions.get(who);
    if (before?.of === process && position < before.position)
      this.violate(`the metadata of ${who} goes back from ${before.position} to ${position}`);
    this.#positions.set(who, { of: process, position });
    if (this.#compared.get(who) === position) return;
    this.#compared.set(who, position);
    const sum = this.sumAt(position);
    // The cast is safe, because `ClusterImage` is the only implementation.
    if (sum !== null && sumOf(image as ClusterImage) !== sum)
      this.violate(`the metadata of ${who} at ${position} differs from the committed metadata`);
  }
}

function sumOf(image: ClusterImage): number {
  return crc32cParts([...snapshotBlocks(image)]);
}
