// What a feature provides to take part in transactions. A rider is one of the feature's own commands, so its
// traits, its stored outcome and its forwarding are those of that command.

import type { AckItems } from '../ack/ack-items.ts';
import type { PushItems } from '../push/push-items.ts';
import type { HashKey } from '@queen-ts/base';
import type { BinarySettings } from '../../binary/groups.ts';
import type { Id128 } from '../../commands/ids.ts';
import type { Calendar } from '../../features/clock/calendar.ts';
import type { Kinded } from '../../features/feature.ts';
import type { TimerSettings } from '../../features/timers/request.ts';
import type { JsonSource } from '../../input/sent-object.ts';

/** What parsing a transaction depends on besides the body. */
export interface TransactionContext extends TimerSettings {
  /** Key of the cluster's transaction-id hash. */
  readonly hashKey: HashKey;
  /** Mints an id with `count` fresh ids from it on in the low word. */
  readonly mintIds: (count: number) => Id128;
  /** The `sub` of the validated token, else null. */
  readonly producerSub: string | null;
  readonly tenant: string;
  /** Without it every body is read as JSON. */
  readonly binary?: BinarySettings | undefined;
  /** Working memory to use again from one request to the next; made anew when absent. */
  readonly scratch?: { readonly push: PushItems; readonly ack: AckItems } | undefined;
  /** For groups that a position registers. Default `all`. */
  readonly defaultSubscriptionMode?: 'all' | 'new';
}

/** One top-level array of the transaction body, with command `C` and outcome `O`. */
export interface Rider<C extends Kinded = Kinded, O extends Kinded = Kinded> {
  /** The name of the array, which is also the kind of the command. */
  readonly field: C['kind'];
  /** The `type` of its results. */
  readonly resultType: string;
  /** Replaces the status of the rollback that an `InputError` causes. */
  readonly inputErrorStatus?: number;
  /**
   * Reads the array, which is valid JSON and not empty. An `InputError` becomes a rollback with its `reason`, and any
   * other `BrokerError` becomes an error envelope.
   */
  parse(array: JsonSource, context: TransactionContext): C;
  /** The number of results. */
  count(command: C): number;
  /** The members of one result as JSON text, without braces and without `index`, `opIndex` and `type`. */
  render(command: C, outcome: O, opIndex: number, calendar?: Calendar): string;
}
