/**
 * The replicas whose compaction mark a fault has removed or lowered, until the broker raises it again. Recovery does
 * not know the topic's settings, so it takes offset gaps for corruption unless the checkpoints cover them.
 */
import { COMPACTED, SUSPECT } from "../../../broker/log/files/file-names.js";
import type { PartitionImage } from "../../../controller/metadata/image-interfaces.js";
import type { SimNode } from "../cluster/node.js";

interface Located {
  readonly node: SimNode;
  readonly state: PartitionImage;
  readonly directory: string;
}

export class LostCompactionMarks<Replica extends Located> {
  #lost: readonly { readonly replica: Replica; readonly mark: number }[] = [];

  /** The replicas in which the broker has found corruption. */
  get suspects(): readonly Replica[] {
    return this.#replicas.filter(({ node, directory }) => node.machine.disk.cached(`${directory}/${SUSPECT}`) !== null);
  }

  /** Called before a fault damages the mark. */
  add(replica: Replica): void {
    this.#lost = [...this.#lost, { replica, mark: markOf(replica) }];
  }

  has(node: number, { topicId, index }: PartitionImage): boolean {
    return this.#replicas.some(
      (one) => one.node.id === node && one.state.topicId === topicId && one.state.index === index,
    );
  }

  get #replicas(): readonly Replica[] {
    this.#lost = this.#lost.filter(({ replica, mark }) => markOf(replica) < mark);
    return this.#lost.map(({ replica }) => replica);
  }
}

function markOf({ node, directory }: Located): number {
  const file = node.machine.disk.tree.findFile(`${directory}/${COMPACTED}`);
  return file?.isReadable() === true ? Number(Buffer.from(file.peek()).toString()) || 0 : 0;
}
