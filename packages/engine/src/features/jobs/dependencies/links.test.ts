// Children that end in one cycle, among others that stay open, are cancelled or have a second waiter.

import { randomBelow, SeededRng } from '@queen-ts/base';
import { expect, test } from 'vitest';
import { dump, EngineDriver, jobsCommand, restoredFrom } from '../../../testing.ts';
import { callsCommand } from '../../../testing/jobs.ts';
import { SIDE } from '../records/keys.ts';
import { Jobs } from '../records/state.ts';

const CHILDREN = Array.from({ length: 40 }, (_, i) => `c${i}`);

test.each([1, 2, 3, 4, 5, 6, 7, 8])(
  'a parent counts each of the children that end together once (seed %i)',
  (seed) => {
    const rng = new SeededRng(seed);
    const isRare = (): boolean => randomBelow(rng, 12) === 0;
    const driver = new EngineDriver();
    driver.checksRows = false;
    const jobs = driver.engine.state.feature(Jobs);
    const jobOf = (id: string) => jobs.get(jobs.serialOf(tenant, id))!;
    const itemOf = (id: string) => ({ queue: 'q', group: 'g', id, partition: id, payload: id });
    const pop = (partition: string) =>
      driver.pop({ queue: 'q', group: 'g', partition, batch: 1 }).messages[0];
    const planDue = (): void => {
      while (driver.engine.nextDeadlineUs() <= driver.nowUs + 10)
        driver.cycle(() => driver.engine.planDue());
    };

    driver.plan(jobsCommand([itemOf('parent')], driver.mintId()));
    const { tenant } = jobs.get(jobs.lastSerial)!;
    const holder = { id: 'parent', leaseId: pop('parent')!.lease };
    driver.plan(callsCommand(driver, holder, CHILDREN.map(itemOf)));
    const watched = CHILDREN.filter(isRare);
    for (const id of watched)
      driver.plan(jobsCommand([{ ...itemOf(`after-${id}`), dependsOn: [id] }], driver.mintId()));

    const messages = new Map(CHILDREN.map((id) => [id, pop(id)!]));
    for (let open = CHILDREN; open.length > 0;) {
      const staying = open.filter(isRare);
      for (const id of open.filter((it) => !staying.includes(it))) {
        const leaseId = messages.get(id)!.lease;
        if (isRare() && !watched.includes(id))
          driver.plan({ kind: 'changeJob', id, action: 'cancel' });
        else driver.plan({ kind: 'changeJob', id, action: 'complete', result: '1', leaseId });
      }
      expect(jobOf('parent').history!.openChildren).toBe(open.length);
      planDue();
      open = staying;
      expect(jobOf('parent').history!.openChildren).toBe(open.length);
      expect(jobOf('parent').history!.length).toBe(2 * CHILDREN.length - open.length);
      for (const id of watched) expect(jobOf(`after-${id}`).blockers).toBe(+open.includes(id));
    }

    for (const { serial } of CHILDREN.map(jobOf))
      expect(jobs.firstEdge(tenant, SIDE.WAITER, serial)).toBeUndefined();
    expect(pop('parent')).toMatchObject({ step: 2 });
    expect(dump(restoredFrom(driver))).toEqual(dump(driver.replica));
  },
);
