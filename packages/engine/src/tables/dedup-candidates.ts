// The offsets that one look-up in the dedup index has found, in ascending order. The buffer is reused.

import { assert } from '@queen-ts/base';

export class DedupCandidates {
  #offsets = new Float64Array(16);
  count = 0;

  /** Position 0 is the lowest offset. */
  at(position: number): number {
    if (!(position < this.count)) assert(false, `candidate ${position} of ${this.count}`);
    return this.#offsets[position] as number;
  }

  readonly add = (offset: number): void => {
    if (this.count === this.#offsets.length) this.#grow();
    const offsets = this.#offsets;
    let position = this.count;
    for (; position > 0 && (offsets[position - 1] as number) > offset; position -= 1) {
      offsets[position] = offsets[position - 1] as number;
    }
    offsets[position] = offset;
    this.count += 1;
  };

  #grow(): void {
    const grown = new Float64Array(this.#offsets.length * 2);
    grown.set(this.#offsets);
    this.#offsets = grown;
  }
}
