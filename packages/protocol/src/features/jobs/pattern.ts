// A submitted job as the pattern of those behind it. One that has the same bytes in all fields but its id, partition
// and payload needs no other check.

import { utf8Size } from '@queen-ts/base';
import { nameBudgetError } from '../../input/names.ts';
import { decodeText } from '../../json/bounds.ts';
import { ABSENT } from '../../json/member-spans.ts';
import type { MemberSpans } from '../../json/member-spans.ts';
import type { JobItem } from './feature.ts';

const ID_SIZE_MAX = 64;
const PARTITION_SIZE_MAX = 128;

const ID_BYTES = bytesOf(/[\w-]/);

/** No name of these is odd. */
const PARTITION_BYTES = bytesOf(/[\w./:@-]/);

/** The body that is being read. `names` are the fields of a job, in the order of its spans. */
interface Source {
  readonly body: Uint8Array;
  readonly names: readonly string[];
  readonly tenant: string;
}

export class JobPattern {
  readonly #source: Source;
  readonly #item: JobItem;
  readonly #starts: number[];
  readonly #ends: number[];
  readonly #id: number;
  readonly #partition: number;
  readonly #payload: number;
  /** A partition name of up to this size is known to fit with the other names. */
  #fittingSize = 0;

  constructor(source: Source, { starts, ends }: MemberSpans, item: JobItem) {
    this.#source = source;
    this.#item = item;
    this.#starts = starts.slice();
    this.#ends = ends.slice();
    this.#id = source.names.indexOf('id');
    this.#partition = source.names.indexOf('partition');
    this.#payload = source.names.indexOf('payload');
  }

  /** The job whose fields `spans` has; undefined if it must be read in full. */
  match(spans: MemberSpans): JobItem | undefined {
    const { starts, ends } = spans;
    for (let field = 0; field < starts.length; field += 1) {
      const isOwn = field === this.#id || field === this.#partition || field === this.#payload;
      if (!isOwn && !this.#isSame(spans, field)) return undefined;
    }
    const start = starts[this.#payload]!;
    if (start === ABSENT) return undefined;
    let { id, partition }: { id: string | undefined; partition: string | undefined } = this.#item;
    if (!this.#isSame(spans, this.#id)) {
      id = this.#nameIn(spans, this.#id, ID_BYTES, ID_SIZE_MAX);
      if (id === undefined || id === 'counts' || id === 'read') return undefined;
    }
    if (!this.#isSame(spans, this.#partition)) {
      if (this.#item.lacksPartition) return undefined;
      partition = this.#nameIn(spans, this.#partition, PARTITION_BYTES, PARTITION_SIZE_MAX);
      if (partition === undefined || !this.#fits(partition)) return undefined;
    }
    const { buffer, byteOffset } = this.#source.body;
    const payload = new Uint8Array(buffer, byteOffset + start, ends[this.#payload]! - start);
    return { ...this.#item, id, partition, payload };
  }

  #isSame({ starts, ends }: MemberSpans, field: number): boolean {
    const start = starts[field]!;
    const known = this.#starts[field]!;
    if (start === ABSENT || known === ABSENT) return start === known;
    const size = ends[field]! - start;
    if (size !== this.#ends[field]! - known) return false;
    const { body } = this.#source;
    // Ids and partitions mostly differ at their ends.
    for (let i = size - 1; i >= 0; i -= 1) if (body[start + i] !== body[known + i]) return false;
    return true;
  }

  /** Undefined unless the field is a string of 1 to `sizeMax` allowed bytes that does not start with a dot. */
  #nameIn(
    spans: MemberSpans,
    field: number,
    allowed: Uint8Array,
    sizeMax: number,
  ): string | undefined {
    const { body } = this.#source;
    if (!spans.isString(body, field)) return undefined;
    const from = spans.starts[field]! + 1;
    const to = spans.ends[field]! - 1;
    if (to === from || to - from > sizeMax || ID_BYTES[body[from]!] === 0) return undefined;
    for (let at = from; at < to; at += 1) if (allowed[body[at]!] === 0) return undefined;
    return decodeText(body, from, to);
  }

  #fits({ length: partition }: string): boolean {
    if (partition <= this.#fittingSize) return true;
    const { queue, group = '' } = this.#item;
    const tenant = utf8Size(this.#source.tenant);
    const sizes = { tenant, queue: utf8Size(queue), partition, group: utf8Size(group) };
    if (nameBudgetError(sizes) !== undefined) return false;
    this.#fittingSize = partition;
    return true;
  }
}

/** 1 for each ASCII character that matches. */
function bytesOf(pattern: RegExp): Uint8Array {
  return Uint8Array.from({ length: 256 }, (_, byte) =>
    Number(pattern.test(String.fromCharCode(byte))),
  );
}
