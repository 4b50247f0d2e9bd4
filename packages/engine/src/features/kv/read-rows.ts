// Reads KV rows without a plan, for a standby and a fenced source, which plan nothing.

import type { KvConditionalOp, KvOp, KvOutcome, Refused } from '@queen-ts/protocol';
import { refuseNarrowed } from '../../messaging/refuse-narrowed.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { refuseDisabled, refuseUngranted } from './admission.ts';
import { readStep } from './plan.ts';
import { KvReader } from './rows.ts';

const BYTES_PER_UNIT = 64;

/** Hides expired rows and leaves them in place, since only the log may change the state. */
class ViewedRows extends KvReader {
  readonly #view: EngineView;

  constructor(view: EngineView) {
    super(view);
    this.#view = view;
  }

  protected get nowUs(): number {
    return this.#view.nowUs;
  }

  protected charge(costBytes: number): void {
    this.#view.charge(Math.ceil(costBytes / BYTES_PER_UNIT));
  }

  protected expire(): void {}
}

/** Runs all operations in one slice, so that they see one state. The request limits bound their work. */
export function* readKvRows(
  view: EngineView,
  ops: readonly Exclude<KvOp, KvConditionalOp>[],
): Read<KvOutcome | Refused> {
  const { state, scope, nowUs } = view;
  let refusal = scope.narrowing && refuseNarrowed(state, { kind: 'kvRead', ops, access: scope });
  for (const op of ops) {
    refusal ??= refuseUngranted(view, op) ?? (op.op === 'list' ? undefined : refuseDisabled(view));
  }
  if (refusal !== undefined) return refusal;
  const rows = new ViewedRows(view);
  const results = ops.map((op) => readStep(view, rows, op).run());
  if (view.spend(0)) yield;
  return { kind: 'kv', nowUs, results, precondition: undefined };
}
