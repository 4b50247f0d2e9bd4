// The mode and the limits of a group in a configuration file.

import type {
  GroupLimits,
  GroupMode,
  PopModeOptions,
  Queen,
  QueenError,
  RateLimit,
  Where,
} from '@queen-ts/client';
import { findQueue } from '../commands/lookups.ts';
import { BODY_SCHEMAS } from './body-schemas.ts';
import { changesOf, checkValues, present } from './changes.ts';
import type { Plan } from './changes.ts';
import { fieldsOf } from './schema-fields.ts';
import { mapping, text } from './yaml-fields.ts';
import type { Field, Reading } from './yaml-fields.ts';
import { normalText, where as readWhere } from './routes.ts';

/** What can be set for one group of one queue. */
interface GroupSettings {
  readonly mode: GroupMode;
  readonly options?: Partial<PopModeOptions> | undefined;
  readonly limits?: GroupLimits | undefined;
}

/** One group as the file wants it. */
export interface GroupManifest extends GroupSettings {
  readonly kind: 'group';
  readonly where?: Where | undefined;
  /** Where a new filtered group starts. */
  readonly start?: 'now' | 'all' | undefined;
  readonly queue: string;
  readonly name: string;
}

/** A rate's `burst` is at most its `count`, and by default equal to it. */
export function withBurst<T>(read: Field<T>): Field<T> {
  return (reading, node, name) => {
    const given = read(reading, node, name) as T & RateLimit;
    const burst = given.burst ?? given.count;
    if (burst > given.count) throw reading.fail(node, 'burst must be at most count');
    return { ...given, burst };
  };
}

const MODE = fieldsOf(BODY_SCHEMAS.mode);

const GROUP = mapping(
  {
    kind: text,
    queue: text,
    name: text,
    mode: MODE.mode,
    options: MODE.options,
    where: readWhere,
    start: fieldsOf(BODY_SCHEMAS.subscription).start,
    limits: mapping(fieldsOf(BODY_SCHEMAS.limits, { rate: withBurst, partitionRate: withBurst })),
  },
  'queue',
  'name',
);

/** Reads a group of a file. */
export function readGroup(reading: Reading, node: unknown): GroupManifest {
  const group = GROUP(reading, node, 'a group');
  if (group.options !== undefined && group.mode === undefined)
    throw reading.fail(node, 'options need mode: pop');
  if (group.start !== undefined && group.where === undefined)
    throw reading.fail(node, 'start needs where');
  return { mode: 'ordered', ...group, kind: 'group' };
}

/** Reads a group of an existing queue from the broker. */
export async function fetchGroup(
  queen: Queen,
  queue: string,
  name: string,
): Promise<GroupSettings> {
  const {
    mode,
    options,
    ownOptions = mode === 'pop' ? options : {},
  } = await queen.queue(queue).group(name).getMode();
  const { rate, partitionRate, maxInFlight } = await queen.admin.getLimits(queue, name);
  return {
    mode,
    options: present(ownOptions),
    limits: present({ rate, partitionRate, maxInFlight }),
  };
}

/** Compares a group with the file. */
export async function planGroup(
  queen: Queen,
  { queue, name, mode, options, limits = {}, where, start = 'all' }: GroupManifest,
): Promise<Plan> {
  const found = await findQueue(queen, queue);
  const isNew = found === undefined;
  const filtered = found?.route?.readers.find(({ group }) => group === name);
  // A file without `where` leaves the filter to the group's workers.
  const ofFilter =
    where === undefined
      ? []
      : changesOf(
          { where: filtered && (filtered.where ?? '') },
          { where: await normalText(queen, where) },
        );
  const before: GroupSettings = isNew ? { mode: 'ordered' } : await fetchGroup(queen, queue, name);
  const ofMode = changesOf({ mode: before.mode, ...before.options }, { mode, ...options });
  const ofLimits = changesOf(before.limits ?? {}, limits).map((change) => `limits.${change}`);
  const setMode = (dryRun: boolean): Promise<unknown> =>
    queen
      .queue(queue)
      .group(name)
      .setMode(mode, { ...options, optionsMode: 'replace', dryRun });
  const check = async (): Promise<void> => {
    await checkValues(queen, { queue, name, mode: { mode, options }, limits });
    if (isNew || mode === before.mode) return;
    await setMode(true).catch((error: QueenError) => {
      // A read-only token is enough to look for drift.
      if (error.status !== 403) throw error;
    });
  };
  const execute = async (): Promise<void> => {
    if (ofFilter.length > 0) await queen.admin.setFilter(queue, name, where!, { start });
    if (ofMode.length > 0) await setMode(false);
    if (ofLimits.length > 0) await queen.admin.setLimits(queue, name, limits);
  };
  const connections =
    ofFilter.length > 0 ? { queue, group: name, from: [{ queue, where }] } : undefined;
  const changes = [...ofFilter, ...ofMode, ...ofLimits];
  return { isNew: false, changes, connections, check, execute };
}
