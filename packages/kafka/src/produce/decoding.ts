// Runs the decoding of batches on one thread. A batch that takes one step is decoded at once. Longer ones take turns,
// so only one of them holds its inflated records at a time, and the event loop runs between its steps.

import type { PushCommand } from '@queen-ts/protocol';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { BatchDecoder } from './batch-decoder.ts';
import type { BatchTarget, DecoderParts } from './batch-decoder.ts';
import type { BatchHeader } from './batch-header.ts';
import { BodyPool } from './body-pool.ts';
import type { Steps } from './steps.ts';

/** The decoders that all connections share on one thread. */
export class Decoding {
  /** Has the `body` of each push. */
  readonly bodies = new BodyPool();
  readonly #short: BatchDecoder;
  readonly #long: BatchDecoder;
  /** Settles when the last long batch is done. */
  #lastTurn: Promise<unknown> = Promise.resolve();

  constructor(parts: DecoderParts) {
    this.#short = new BatchDecoder(parts, this.bodies);
    this.#long = new BatchDecoder(parts, this.bodies);
  }

  /** Throws or rejects with BatchError. */
  decode(batch: BatchHeader, target: BatchTarget): PushCommand | Promise<PushCommand> {
    const steps: Steps<PushCommand | undefined> = this.#short.decode(batch, target);
    const first = steps.next();
    if (first.done === true) return first.value!;
    // The work starts again in its turn, so a batch that waits holds no memory.
    steps.return(undefined);
    const result = this.#lastTurn.then(() => runSteps(this.#long.decode(batch, target)));
    this.#lastTurn = result.then(ignore, ignore);
    return result;
  }
}

async function runSteps<T>(steps: Steps<T>): Promise<T> {
  for (;;) {
    await nextTurn();
    let step = steps.next();
    while (step.done !== true && step.value !== undefined) {
      await step.value;
      step = steps.next();
    }
    if (step.done === true) return step.value;
  }
}

function ignore(): void {}
