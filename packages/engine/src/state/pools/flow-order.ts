// The flows of one group that may be claimed from, as a binary heap. The key that holds the fewest slots for its weight
// comes first, which shares the workers' time without measuring it.

import { FLOW } from './rows.ts';
import type { Rows } from './rows.ts';

/** Negative if the left flow comes first. A priority counts only among the flows of one key. */
export function compareFlows(flows: Rows, left: number, right: number): number {
  return (
    flows.get(left, FLOW.LEVEL) - flows.get(right, FLOW.LEVEL) ||
    flows.get(left, FLOW.PASS) - flows.get(right, FLOW.PASS) ||
    flows.get(left, FLOW.KEY) - flows.get(right, FLOW.KEY) ||
    flows.get(right, FLOW.PRIORITY) - flows.get(left, FLOW.PRIORITY)
  );
}

export class FlowOrder {
  readonly #heap: number[] = [];
  readonly #flows: Rows;

  constructor(flows: Rows) {
    this.#flows = flows;
  }

  get size(): number {
    return this.#heap.length;
  }

  /** 0 if there is none. */
  get first(): number {
    return this.#heap[0] ?? 0;
  }

  /** Up to `count` flows, which include the first and are roughly the next. */
  some(count: number): number[] {
    return this.#heap.slice(0, count);
  }

  add(flow: number): void {
    this.#put(flow, this.#heap.length);
    this.update(flow);
  }

  /** @param outside its `FLOW.PLACE` from now on. */
  remove(flow: number, outside: number): void {
    const last = this.#heap.pop()!;
    if (last !== flow) {
      this.#put(last, this.#flows.get(flow, FLOW.PLACE));
      this.update(last);
    }
    this.#flows.set(flow, FLOW.PLACE, outside);
  }

  /** Call it when the level or the pass of a flow has changed, before that of the next one does. */
  update(flow: number): void {
    const [heap, flows] = [this.#heap, this.#flows];
    let at = flows.get(flow, FLOW.PLACE);
    for (; at > 0 && compareFlows(flows, flow, heap[(at - 1) >> 1]!) < 0; at = (at - 1) >> 1)
      this.#put(heap[(at - 1) >> 1]!, at);
    for (let child = 2 * at + 1; child < heap.length; at = child, child = 2 * at + 1) {
      if (child + 1 < heap.length && compareFlows(flows, heap[child + 1]!, heap[child]!) < 0)
        child += 1;
      if (compareFlows(flows, flow, heap[child]!) <= 0) break;
      this.#put(heap[child]!, at);
    }
    this.#put(flow, at);
  }

  #put(flow: number, at: number): void {
    this.#heap[at] = flow;
    this.#flows.set(flow, FLOW.PLACE, at);
  }
}
