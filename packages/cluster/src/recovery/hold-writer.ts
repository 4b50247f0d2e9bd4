// Writes the holds of those who read backups and increments from this node (ADR 0078).

import type { Clock } from '@queen-ts/base';
import { LogHolds } from '@queen-ts/engine';
import type { LogHold } from '@queen-ts/engine';
import { BrokerError } from '@queen-ts/protocol';
import type { Broker } from '../broker/broker.ts';
import type { NodeBroker } from '../broker/node-interface.ts';
import type { Scheduler } from '../node/scheduler.ts';

/** A hold moves at most this often, however often its reader asks. */
const MOVE_US = 1_000_000;

/** The interval of renewals. It is below `settleUs`, for which even a hold time of 0 lasts. */
const RENEW_US = 10_000_000;

/** Dependencies of a {@link HoldWriter}. */
interface HoldWriterParts {
  readonly broker: Pick<Broker, 'read' | 'submit'>;
  readonly local: Pick<NodeBroker, 'replica' | 'status' | 'holdForBackup'>;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
}

/** Its methods reject as a read or a write does, and with `bad_request` if there are too many holds. */
export class HoldWriter {
  readonly #parts: HoldWriterParts;

  constructor(parts: HoldWriterParts) {
    this.#parts = parts;
  }

  /** Notes that the reader of a hold has stored the entries up to `afterIndex`. */
  async advance(name: string, afterIndex: number, deadlineUs: number): Promise<void> {
    const { holds, hold, nowUs } = await this.#read(name, deadlineUs, 'node');
    if (hold === undefined) return this.#put(name, afterIndex, deadlineUs);
    // If two readers share a name, moving the hold back and forth would never end.
    if (afterIndex < hold.afterIndex) return this.#parts.local.holdForBackup(afterIndex);
    if (nowUs - hold.renewedUs >= MOVE_US && holds.isBehind(hold, afterIndex))
      await this.#put(name, afterIndex, deadlineUs);
  }

  /**
   * Holds the entries that this node has not applied yet, and renews the hold until the returned function is called.
   * An existing hold keeps its position, because its reader may still need earlier entries.
   */
  async keep(name: string, deadlineUs: number): Promise<() => void> {
    const { local, clock, scheduler } = this.#parts;
    const { hold: before } = await this.#read(name, deadlineUs, 'leader');
    const { appliedIndex } = local.replica;
    const isUsable = before !== undefined && !this.#lostNames().includes(name);
    await this.#put(
      name,
      Math.min(appliedIndex, isUsable ? before.afterIndex : Infinity),
      deadlineUs,
    );
    const renew = async (untilUs: number): Promise<void> => {
      const { hold, nowUs } = await this.#read(name, untilUs, 'leader');
      if (hold !== undefined && nowUs - hold.renewedUs >= MOVE_US)
        await this.#put(name, hold.afterIndex, untilUs);
    };
    const tick = (): void => {
      cancel = scheduler.after(RENEW_US, tick);
      // A backup needs no leader once it is open, and the next tick tries again.
      renew(clock.monotonicUs() + RENEW_US).catch(() => {});
    };
    let cancel = scheduler.after(RENEW_US, tick);
    return () => cancel();
  }

  #read(
    name: string,
    deadlineUs: number,
    from: 'node' | 'leader',
  ): Promise<{ holds: LogHolds; hold: LogHold | undefined; nowUs: number }> {
    return this.#parts.broker.read(
      function* (view) {
        if (view.spend(1)) yield;
        const holds = view.state.feature(LogHolds);
        return { holds, hold: holds.byName.get(name), nowUs: view.nowUs };
      },
      { deadlineUs, from },
    );
  }

  async #put(name: string, afterIndex: number, deadlineUs: number): Promise<void> {
    const { broker, local } = this.#parts;
    const { engine } = local.replica;
    const [lost] = engine.state.feature(LogHolds).hasRoomFor(name) ? [] : this.#lostNames();
    if (lost !== undefined) await broker.submit({ kind: 'setLogHold', name: lost }, { deadlineUs });
    const outcome = await broker.submit({ kind: 'setLogHold', name, afterIndex }, { deadlineUs });
    if (outcome.kind === 'refused') throw new BrokerError(outcome.code, outcome.message);
  }

  #lostNames(): string[] {
    const { holds = [] } = this.#parts.local.status().log;
    return holds.filter(({ isLost }) => isLost).map(({ name }) => name);
  }
}
