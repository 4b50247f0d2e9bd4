// Who wakes, who does not, and in which order.

import { describe, expect, it } from 'vitest';
import type { PopRequest } from '../broker/request.ts';
import { waitingPop } from '../testing/requests.ts';
import { ParkedPops } from './parked-pops.ts';
import type { Claimable } from './parked-pops.ts';

const LABELS = { namespace: 'sales', task: 'email' };

function appended(queue: string, partitions: readonly string[] = ['p']): Claimable {
  return { queue, labels: LABELS, groups: undefined, partitions: () => partitions };
}

/** Wakes and returns the pops that were tried; the first `served` of them claim something. */
function wake(parked: ParkedPops, claimable: Claimable, served: number): PopRequest[] {
  const tried: PopRequest[] = [];
  parked.notify(claimable);
  parked.wake(
    (pop) => tried.push(pop) <= served,
    () => false,
  );
  return tried;
}

describe('ParkedPops', () => {
  it.each([
    ['inflight_limit', [0, 2, 0]],
    ['empty', [0]],
  ])('tries a pop that needs no slot only behind one that lacks a slot: %s', (reason, expected) => {
    const parked = new ParkedPops();
    const pops = [1, 2, 3].map(() => waitingPop({ scope: { kind: 'queue', queue: 'q' } }));
    pops[0].lastEmpty = { kind: 'pop', emptyReason: reason };
    pops[2].command = { ...pops[2].command, autoAck: true };
    for (const pop of pops) parked.park(pop);
    const tried = [];
    parked.notify(appended('q'));
    parked.wake(
      (pop) => tried.push(pops.indexOf(pop)) > 0 && pop.command.autoAck,
      () => false,
    );
    expect(tried).toEqual(expected);
  });

  it('wakes as many pops of a queue as claim something, oldest first, and tries one more', () => {
    const parked = new ParkedPops();
    const pops = [1, 2, 3, 4].map(() => waitingPop({ scope: { kind: 'queue', queue: 'q' } }));
    for (const pop of pops) parked.park(pop);
    expect(wake(parked, appended('q'), 2)).toEqual(pops.slice(0, 3));
    expect(parked.size).toBe(2);
    expect(wake(parked, appended('q'), 9)).toEqual(pops.slice(2));
    expect(parked.size).toBe(0);
  });

  it.each([{ tenant: 'acme' }, {}])(
    'tries a neighbour second, however many lists are due before it: %o',
    (owner) => {
      const parked = new ParkedPops();
      for (let i = 0; i < 1000; i += 1)
        parked.park(
          waitingPop({ scope: { kind: 'partition', queue: 'noisy', partition: `p${i}` } }),
        );
      const quiet = waitingPop({ scope: { kind: 'queue', queue: 'quiet' }, ...owner });
      parked.park(quiet);
      parked.notify({ ...appended('noisy'), partitions: () => 'all' });
      const tried = wake(parked, { ...appended('quiet'), ...owner }, 0);
      expect([tried.indexOf(quiet), parked.hasDueLists]).toEqual([1, true]);
    },
  );

  it('leaves pops of other queues, groups and partitions alone', () => {
    const parked = new ParkedPops();
    parked.park(waitingPop({ scope: { kind: 'queue', queue: 'other' } }));
    parked.park(waitingPop({ scope: { kind: 'partition', queue: 'q', partition: 'x' } }));
    parked.park(waitingPop({ scope: { kind: 'queue', queue: 'q' }, group: 'h' }));
    const mine = waitingPop({ scope: { kind: 'queue', queue: 'q' }, group: 'g' });
    parked.park(mine);
    const armed = { ...appended('q', ['p']), groups: new Set(['g']) };
    expect(wake(parked, armed, 9)).toEqual([mine]);
    expect(parked.size).toBe(3);
  });

  it('serves a pop of the partition before one that takes any', () => {
    const parked = new ParkedPops();
    const any = waitingPop({ scope: { kind: 'queue', queue: 'q' } });
    const pinned = waitingPop({ scope: { kind: 'partition', queue: 'q', partition: 'p' } });
    parked.park(any);
    parked.park(pinned);
    expect(wake(parked, appended('q'), 1)).toEqual([pinned, any]);
    expect(parked.size).toBe(1);
  });

  it('tries the pops of every partition when the whole queue is named', () => {
    const parked = new ParkedPops();
    const pops = ['x', 'y'].map((partition) =>
      waitingPop({ scope: { kind: 'partition', queue: 'q', partition } }),
    );
    for (const pop of pops) parked.park(pop);
    expect(wake(parked, { ...appended('q'), partitions: () => 'all' }, 9)).toEqual(pops);
    expect(parked.size).toBe(0);
  });

  it('wakes pops by label for queues that match, and no others', () => {
    const parked = new ParkedPops();
    const matching = waitingPop({ scope: { kind: 'labels', namespace: 'sales', task: '' } });
    const foreign = waitingPop({ scope: { kind: 'labels', namespace: 'sales', task: 'sms' } });
    parked.park(foreign);
    parked.park(matching);
    expect(wake(parked, appended('any'), 9)).toEqual([matching]);
    expect(parked.size).toBe(1);
  });

  it('knows the next deadline and hands out what is over in arrival order', () => {
    const parked = new ParkedPops();
    expect(parked.nextDeadlineUs).toBe(Infinity);
    const b = waitingPop({ scope: { kind: 'queue', queue: 'b' }, deadlineUs: 20 });
    const a = waitingPop({ scope: { kind: 'labels', namespace: 'n', task: '' }, deadlineUs: 10 });
    const c = waitingPop({
      scope: { kind: 'partition', queue: 'c', partition: 'p' },
      deadlineUs: 90,
    });
    for (const pop of [b, a, c]) parked.park(pop);
    expect(parked.nextDeadlineUs).toBe(10);
    expect(parked.expire(20)).toEqual([b, a]);
    expect(parked.nextDeadlineUs).toBe(90);
    expect(parked.size).toBe(1);
  });

  it('tries one pop of a label scope when it finds nothing, however many wait', () => {
    const parked = new ParkedPops();
    const scope = { kind: 'labels', namespace: 'sales', task: '' } as const;
    const pops = Array.from({ length: 100 }, () => waitingPop({ scope }));
    for (const pop of pops) parked.park(pop);
    parked.notify(appended('a'));
    expect(wake(parked, appended('b'), 0)).toEqual([pops[0]]);
  });

  it('keeps the order of a list when a pop in its middle leaves', () => {
    const parked = new ParkedPops();
    const pops = [1, 2, 3].map(() => waitingPop({ scope: { kind: 'queue', queue: 'q' } }));
    for (const pop of pops) parked.park(pop);
    parked.remove(pops[1]);
    expect(wake(parked, appended('q'), 9)).toEqual([pops[0], pops[2]]);
    expect(parked.nextDeadlineUs).toBe(Infinity);
  });

  it('leaves lists due when the work of a cycle is used up', () => {
    const parked = new ParkedPops();
    const pops = ['a', 'a', 'b'].map((queue) => waitingPop({ scope: { kind: 'queue', queue } }));
    for (const pop of pops) parked.park(pop);
    parked.notifyAll();
    const tried = [];
    const attempt = (pop) => tried.push(pop) > 0;
    parked.wake(attempt, () => tried.length === 1);
    expect(parked.hasDueLists).toBe(true);
    parked.wake(attempt, () => false);
    expect(tried).toEqual([pops[0], pops[2], pops[1]]);
    expect(parked.hasDueLists).toBe(false);
  });

  it('never parks a pop that was planned already', () => {
    const parked = new ParkedPops();
    const pop = waitingPop({ scope: { kind: 'queue', queue: 'q' } });
    pop.state = 'planned';
    expect(() => parked.park(pop)).toThrow('cannot park');
  });
});
