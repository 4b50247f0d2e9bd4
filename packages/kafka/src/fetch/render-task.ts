// Renders a response from a copy of its blocks, on a thread that cannot read the log.

import { Calendar, payloadOf } from '@queen-ts/protocol';
import type { PayloadOpener } from '@queen-ts/protocol';
import type { CopiedLanes } from './lane-copy.ts';
import { renderLanes } from './render-lanes.ts';
import type { Rendered } from './render-lanes.ts';

/** One response. */
export interface RenderTask extends CopiedLanes {
  readonly tenant: string;
  readonly clockSteps: Calendar['steps'];
  /** The most bytes of batches, and the memory that is reserved for them. */
  readonly bytesMax: number;
  readonly roomBytes: number;
}

/** Renders in steps. `opener` is that of the task's tenant. The buffers of the result may be transferred. */
export function renderTask(
  task: RenderTask,
  opener: PayloadOpener,
): Generator<undefined, Rendered> {
  const lanes = task.lanes.map(({ baseOffset, runsStart, runsEnd, ...lane }) => {
    const runs = task.runs.subarray(runsStart, runsEnd);
    const slice = { entryIndex: 0, stream: undefined, baseOffset, names: task.bytes, runs };
    return { ...lane, slices: [slice] };
  });
  return renderLanes(lanes, task.bytesMax, {
    payloads: payloadOf(task.bytes),
    calendar: new Calendar(task.clockSteps),
    opener,
    takeRoom: (bytes) => bytes <= task.roomBytes,
  });
}
