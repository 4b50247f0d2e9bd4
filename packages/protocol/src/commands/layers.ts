// What a key or a client token may reach: layers of grants. A request needs one matching grant in every layer.

import { decodeUtf8 } from '@queen-ts/base';
import { PUSH_GROUP } from './commands.ts';
import type { PushCommand } from './commands.ts';
import type { Grant, Layers } from './access.ts';

/** One name, or all names that start with a prefix. */
type Names = string | { readonly prefix: string };

/** One thing that a request does. A field that is absent is not checked. */
export interface Need {
  readonly kind: Grant['kind'];
  readonly op: string;
  readonly name: string;
  readonly partition?: Names | undefined;
  readonly group?: string | undefined;
  readonly key?: Names | undefined;
}

/** Whether every layer has a grant for `need`. A list without layers allows nothing. */
export function allows(layers: Layers, need: Need): boolean {
  const fits = (grant: Grant): boolean =>
    grant.kind === need.kind &&
    covers(grant.name, need.name) &&
    covers(grant.partition, need.partition) &&
    covers(grant.group, need.group) &&
    covers(grant.key, need.key) &&
    grant.ops.includes(need.op);
  return layers.length > 0 && layers.every((layer) => layer.some(fits));
}

/** Whether a caller may decide how a group starts and delivers, which affects every partition of the queue. */
export function mayRegister(layers: Layers, name: string, group: string): boolean {
  const isOwn = (it: Grant): boolean =>
    it.ownsGroup === true && covers(it.name, name) && covers(it.group, group);
  return (
    layers.some((layer) => layer.some(isOwn)) ||
    allows(layers, { kind: 'queue', op: 'consume', name, partition: { prefix: '' }, group })
  );
}

/** The text of the refusal for the first of `needs` that is not allowed. It stops reading them there. */
export function deniedNeed(layers: Layers, needs: Iterable<Need>): string | undefined {
  for (const need of needs) {
    if (allows(layers, need)) continue;
    const { kind, op, name, partition, group, key } = need;
    const places = Object.entries({ [kind]: name, partition, group, key }).flatMap(([field, it]) =>
      it === undefined
        ? []
        : `${field} ${JSON.stringify(typeof it === 'string' ? it : `${it.prefix}*`)}`,
    );
    return `the caller has no grant for "${op}" on ${places.join(', ')}`;
  }
  return undefined;
}

/** What a push needs. A delayed message is a timer, so it also needs a grant for timers. A priority holds up other subjects. */
export function* needsOfPush(push: PushCommand): Generator<Need> {
  const { groupColumns, queues, text, delays, priorities, order } = push;
  for (let at = 0; at < groupColumns.length; at += PUSH_GROUP.WIDTH) {
    const name = queues[groupColumns[at + PUSH_GROUP.QUEUE]!]!;
    const start = groupColumns[at + PUSH_GROUP.NAME_START]!;
    const partition = decodeUtf8(text, start, start + groupColumns[at + PUSH_GROUP.NAME_LENGTH]!)!;
    yield { kind: 'queue', op: 'produce', name, partition };
    if ((delays ?? priorities) === undefined) continue;
    const from = groupColumns[at + PUSH_GROUP.ORDER_START]!;
    const items = order.subarray(from, from + groupColumns[at + PUSH_GROUP.ORDER_COUNT]!);
    if (items.some((item) => delays?.[item]))
      yield { kind: 'timers', op: 'write', name, partition };
    if (items.some((item) => priorities?.[item]))
      yield { kind: 'queue', op: 'prioritize', name, partition };
  }
}

function covers(pattern: string, names: Names | undefined): boolean {
  if (names === undefined) return true;
  if (!pattern.endsWith('*')) return pattern === names;
  return (typeof names === 'string' ? names : names.prefix).startsWith(pattern.slice(0, -1));
}
