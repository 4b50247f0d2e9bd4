// The books of a bank, outside the product. They judge whether a job has kept its promise.

/** What the code of a program tells the bank. `what` names one effect, such as the charge of one customer. */
export type Booking =
  | { op: 'do'; what: string; key: string; token: unknown; owner: string }
  | { op: 'undo'; what: string; stepKey: string; key: string; result: unknown }
  /** It voids all effects so far of one job and its children, as the `catch` of an order does. */
  | { op: 'refund'; owner: string }
  /** The code has got the result of a step. */
  | { op: 'got'; what: string; result: unknown };

/** `done` has the effects that the code has counted on when it returned. */
export interface End {
  state: 'completed' | 'failed' | 'cancelled' | 'blocked';
  done?: string[];
  /** The runs that the history does not show as completed. */
  unsuccessful?: string[];
}

/** The broken promises. */
export function judge(bookings: readonly Booking[], end: End, style: string): string[] {
  const faults: string[] = [];
  const effects = new Map<string, Booking & { op: 'do' }>();
  // A provider drops a request whose key it has seen, also after a refund.
  const usedKeys = new Set<string>();
  const stored = new Set<string>();
  const tokens = new Set<unknown>();
  const voidAll = (isVoid: (effect: Booking & { op: 'do' }) => boolean) => {
    for (const [key, effect] of effects) if (isVoid(effect)) effects.delete(key);
  };
  for (const it of bookings) {
    if (it.op === 'do') {
      if (stored.has(it.what) && it.owner === 'flow')
        faults.push(`${it.what} has run again after it was stored`);
      if (!usedKeys.has(it.key)) effects.set(it.key, it);
      usedKeys.add(it.key);
      tokens.add(it.token);
    } else if (it.op === 'undo') {
      if (it.result !== undefined && it.result !== it.what)
        faults.push(`the undo of ${it.what} has got the result of ${JSON.stringify(it.result)}`);
      if (usedKeys.has(it.key)) continue;
      usedKeys.add(it.key).add(it.stepKey);
      // The undo of a call knows what the child has done, but not its key.
      voidAll(
        ({ key, what, owner }) =>
          key === it.stepKey || (owner !== 'flow' && what === it.what && it.result !== undefined),
      );
    } else if (it.op === 'refund') {
      voidAll(({ owner }) => it.owner === 'flow' || owner === it.owner);
    } else if (it.result === it.what) stored.add(it.what);
    else faults.push(`${it.what} has got the result of ${JSON.stringify(it.result)}`);
  }
  if (tokens.size > 1) faults.push('the steps have seen different inputs');
  const live = Array.from(effects.values(), ({ what }) => what);
  if (end.state === 'completed') {
    for (const what of end.done!)
      if (!live.includes(what)) faults.push(`the job has completed without the effect ${what}`);
    if (new Set(live).size < live.length) faults.push(`an effect is there twice: ${live.join()}`);
    if (style === 'undo' && end.unsuccessful?.some((it) => live.includes(it)))
      faults.push(`the job has completed with the effect of a step that has not succeeded`);
  } else if (end.state !== 'blocked' && live.length > 0)
    faults.push(`the job is ${end.state}, and has left ${live.join()}`);
  return faults;
}
