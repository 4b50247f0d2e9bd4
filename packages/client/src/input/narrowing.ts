// Checks for calls that delete or skip data. Such a call refuses what it would otherwise ignore, because
// without it the call would reach more than its caller meant.

import { invalidArgument } from '../errors.ts';
import type { QueenError } from '../errors.ts';
import type { BuilderSettings } from '../queue/queue-settings.ts';
import { otherKeys } from './ignored-input.ts';

const SEEK = 'admin.seekConsumerGroup(group, queue, ';

/** The builder settings that select a part of a queue, each with the call that acts on that part. */
const PARTS = {
  partition: `to skip the messages of a partition, use ${SEEK}{ partition, toEnd: true })`,
  group: 'to delete a group, use admin.deleteConsumerGroupForQueue(group, queue)',
  subscriptionFrom: `to skip older messages, use ${SEEK}{ timestamp })`,
  where: 'to discard the messages that match, pop and ack them',
  limit: 'to discard some messages, pop and ack them',
} as const;

/** The error of a call that cannot be limited by `input`. */
export function cannotNarrow(call: string, input: string, advice: string): QueenError {
  return invalidArgument(`${call} cannot be limited by ${input}, and changed nothing: ${advice}`);
}

/** Refuses arguments after the last one that `call` takes. */
export function refuseExtra(call: string, extra: readonly unknown[], advice: string): void {
  if (!extra.every(isEmpty)) throw cannotNarrow(call, 'a further argument', advice);
}

/** Refuses options that are no object or have an unknown key, and any argument after them. */
export function refuseOtherOptions(
  call: string,
  [options, ...extra]: readonly unknown[],
  known: readonly string[],
): void {
  const advice = `its last argument is an object with the options ${known.join(', ')}`;
  refuseExtra(call, isRecord(options) ? extra : [options, ...extra], advice);
  const keys = isRecord(options) ? otherKeys(options, known) : undefined;
  if (keys !== undefined) throw cannotNarrow(call, keys.join(', '), advice);
}

/** Refuses the deletion of a queue if the builder or the arguments select a part of it. */
export function refusePartOfQueue(settings: BuilderSettings, args: readonly unknown[]): void {
  const options = isRecord(args[0]) ? args[0] : {};
  for (const name of Object.keys(PARTS) as (keyof typeof PARTS)[]) {
    // The filter of a reading queue defines the whole queue.
    const setting = name === 'where' && settings.config?.from ? undefined : settings[name];
    if ((setting ?? options[name]) === undefined) continue;
    const advice = `${PARTS[name]}; to delete the whole queue, use queen.queue(name).delete()`;
    throw cannotNarrow('delete()', name, advice);
  }
  refuseOtherOptions('delete()', args, ['force']);
}

/** Refuses the name of a queue or partition in the place of the flag `deleteMetadata`, or after it. */
export function refusePartOfGroup(call: string, [flag, ...extra]: readonly unknown[]): void {
  const isFlag = typeof flag === 'boolean' || flag === 'true' || flag === 'false';
  const advice = `for one queue, use admin.deleteConsumerGroupForQueue(group, queue); ${PARTS.partition}`;
  refuseExtra(call, isFlag ? extra : [flag, ...extra], advice);
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return Object.prototype.toString.call(value) === '[object Object]';
}

function isEmpty(value: unknown): boolean {
  return isRecord(value)
    ? otherKeys(value, []) === undefined
    : value === undefined || value === null;
}
