// What the SDK's tests of tasks share.

import { createTestFollower } from '@queen-ts/server/testing';
import { onTestFinished } from 'vitest';

export const HOUR = 3_600_000;

/** A follower on a manual clock, and a client whose error log is recorded. */
export async function start(options = {}) {
  const broker = await createTestFollower(options);
  onTestFinished(() => broker.close());
  const errors: string[] = [];
  const logger = { info() {}, warn() {}, error: (text: string) => errors.push(text) };
  const connect = (more = {}) => broker.connect({ logger, ...more });
  return { broker, clock: broker.clock, queen: connect(), connect, errors, logger };
}

/** The result of a job, or the code and message of its error. */
export const endOf = (job) => job.result().catch(({ code, message }) => `${code}: ${message}`);

export const stateOf = async (job) => (await job.status()).state;

export const stepsOf = async (job) =>
  (await job.history()).map(({ kind, name, state }) => `${kind} ${name} ${state}`);

/** Accepts numbers. */
export const NUMBER = {
  '~standard': {
    version: 1,
    vendor: 'test',
    validate: (value) =>
      typeof value === 'number' ? { value } : { issues: [{ message: 'expected a number' }] },
  },
} as const;
