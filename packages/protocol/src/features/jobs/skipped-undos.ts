// Finds the undos that have not run in the entries of a history. It decodes no results.

import { BrokerError } from '../../errors.ts';
import { scanBody } from '../../input/operation-list.ts';
import { FieldNames, SentObject } from '../../input/sent-object.ts';
import { readBoolean, readName } from '../../input/values.ts';

const MEMBERS = new FieldNames([
  'kind',
  'name',
  'job',
  'undo',
  'error',
  'delayMs',
  'skipped',
  'state',
  'completed',
]);

export class SkippedUndos {
  readonly #dropped = new Set<string>();
  readonly #owed = new Set<string>();
  /** The names of the open calls with an undo, by the child's id. */
  readonly #calls = new Map<string, string>();

  /** Takes the next entry. */
  add(json: Uint8Array): void {
    const source = scanBody(json, (message) => new BrokerError('bad_body', message));
    const entry = SentObject.at(source, MEMBERS)!;
    const kind = entry.get('kind');
    const [name = '', job = ''] = [readName(entry.get('name')), readName(entry.get('job'))];
    const isSet = (member: 'undo' | 'skipped' | 'completed'): boolean =>
      readBoolean(entry.get(member)) === true;
    if (kind === 'start' && isSet('undo')) this.#owed.add(name);
    else if (kind === 'call' && isSet('undo')) this.#calls.set(job, name);
    else if (kind === 'child' && this.#calls.has(job)) {
      if (entry.get('state') === 'completed' || isSet('completed'))
        this.#owed.add(this.#calls.get(job)!);
      this.#calls.delete(job);
    } else if (kind === 'undo' && !entry.has('error') && !entry.has('delayMs')) {
      this.#owed.delete(name);
      if (isSet('skipped')) this.#dropped.add(name);
    }
  }

  /** Those that a forced retry has dropped, and on request those that are still owed. */
  names(withOwed: boolean): string[] {
    return [...(withOwed ? this.#dropped.union(this.#owed) : this.#dropped)];
  }
}
