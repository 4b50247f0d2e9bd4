// Bounds a response that reports many groups. The group that passes the limit is still whole, so any group can be read alone.

import type { RequestContext } from '../port/route.ts';

/** The size of one response so far. */
export class ResponseSize {
  readonly #context: RequestContext;
  #bytes = 0;

  constructor(context: RequestContext) {
    this.#context = context;
  }

  /** Whether further groups must be refused without being read. */
  get isFull(): boolean {
    return this.#bytes > this.#context.port.settings.fetchBytesMax;
  }

  /** Counts a group, and takes its memory from the budget. */
  async add(bytes: number): Promise<void> {
    const { port, clientId, access } = this.#context;
    this.#bytes += bytes;
    await this.#context.reserve(this.#bytes);
    if (!this.isFull) return;
    port.warnings.warn(
      'group_response_size',
      { clientId, tenant: access?.tenant },
      'a response about Kafka groups exceeds QUEEN_KAFKA_FETCH_MAX_BYTES, so any further group in it is refused: ask for fewer groups at a time',
    );
  }
}
