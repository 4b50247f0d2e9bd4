// Loads what was recorded from a release, and compares a node's responses with it.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import type { HttpClient } from '../../support/http-client.ts';
import { recordingsOf } from '../releases.ts';
import { mapJson, send, sendAll } from './contents.ts';
import type { Read } from './contents.ts';
import type { Deployment } from './deployment.ts';
import type { Recording } from './freeze.ts';
import { produceAt, readKafka } from './kafka.ts';
import type { KafkaState } from './kafka.ts';

const GROUPS = '/api/v1/consumer-groups';

/** `path` names the recording's files, without their endings. */
export function readRecording(release: string, name: string): Recording & { path: string } {
  const path = join(recordingsOf(release), name);
  const recording = JSON.parse(readFileSync(`${path}.json`, 'utf8')) as Recording;
  // The recordings up to 0.7.0 have a group's state only if it is `Dead`.
  for (const { response } of recording.reads.filter((read) => read.path === GROUPS))
    for (const group of response as { state?: string }[]) group.state ??= 'Stable';
  return { ...recording, path };
}

/** The reads of jobs. Release 0.4.0 has none, and only its queue of reports shows that it has jobs. */
const OF_JOBS = /^\/api\/v1\/(jobs|resources\/queues\/\w+\.reports$)/;

/** A later build may add fields, but every recorded one has its value and every list its length. */
export async function expectResponses(
  client: HttpClient,
  reads: readonly Read[],
  { omitsUnread = false } = {},
): Promise<void> {
  // A linearizable read: after it the node has applied its whole log.
  const barrier = { path: '/api/v1/resources/queues/archived/depth' };
  await eventually('the node to catch up', () => send(client, barrier), 60_000);
  const hasJobs = reads.some(({ path }) => OF_JOBS.test(path));
  const responses = await sendAll(client, reads);
  for (const [i, read] of reads.entries()) {
    const request = `${read.path} ${JSON.stringify(read.body ?? '')}`;
    let response = responses[i];
    if (read.path === GROUPS) {
      response = beforeLagging(response, read.response);
      if (omitsUnread) response = withoutUnread(response, read.response);
    }
    const expected = asOfToday(read.response, hasJobs);
    if (!includes(response, expected)) expect.soft(response, request).toMatchObject(expected);
  }
}

/**
 * Two recorded values have changed their meaning. Up to 0.6.0 each step of a pipeline was an attempt. And `kvBytes`
 * includes the memory of jobs, which depends on the build and falls when they move to disk.
 */
function asOfToday(recorded, hasJobs) {
  return mapJson(recorded, (value, key) => {
    if (key === 'kvBytes' && hasJobs) return undefined;
    return value?.attempts === undefined ? value : withoutSteps(value);
  });
}

/** The status of a pipeline or of its child has lost the fields that only pipelines had. */
function withoutSteps({ step = 0, parentStep, ...job }) {
  delete job.children;
  // No retry of a child opens its pipeline again.
  if (parentStep !== undefined) delete job.hasDependents;
  if (step === 0) return job;
  if (job.waitingFor === 'children') delete job.waitingFor;
  if (job.failedWith === 'child') delete job.failedWith;
  return { ...job, attempts: Math.max(job.attempts - step, 1) };
}

/** A group for which messages wait turns to `Lagging` by time alone. */
function beforeLagging(rows, recorded) {
  return rows.map((row) =>
    row.state === 'Lagging' && row.partitionsWithLag > 0
      ? { ...row, state: sameGroup(recorded, row)?.state }
      : row,
  );
}

function sameGroup(rows, { name, queueName }) {
  return rows.find((it) => it.name === name && it.queueName === queueName);
}

/**
 * Releases up to 0.6.0 list no group without a cursor, and leave unread partitions out of a group's lag, so it may have
 * grown. The lag of each cursor is recorded too, and must be the same.
 */
function withoutUnread(rows, recorded) {
  return rows.flatMap((row) => {
    const old = sameGroup(recorded, row);
    if (old === undefined) return row.partitionCursors === 0 ? [] : row;
    const { totalLag, partitionsWithLag } = old;
    const hasGrown = !old.totals || old.totals.pending !== totalLag;
    return row.totals && hasGrown && row.totalLag >= totalLag
      ? { ...row, totalLag, partitionsWithLag }
      : row;
  });
}

/** What `toMatchObject` decides for JSON. That takes far longer, so it only describes a difference. */
function includes(actual: unknown, expected: unknown): boolean {
  if (!(actual instanceof Object && expected instanceof Object)) return Object.is(actual, expected);
  const lengthOf = (value: object): unknown => Array.isArray(value) && value.length;
  return (
    lengthOf(actual) === lengthOf(expected) &&
    Object.entries(expected).every(([key, value]) => includes(Reflect.get(actual, key), value))
  );
}

/** The Kafka records and offsets are there, and each producer's last batch is recognised as a repeat. */
export async function expectTopics(
  deployment: Deployment,
  topics: readonly KafkaState[],
): Promise<void> {
  for (const state of topics) {
    const kafka = await deployment.connectKafka();
    expect(await produceAt(kafka, state, 0)).toMatchObject({ errorCode: 0, baseOffset: 0 });
    expect(await readKafka(kafka, state.topic)).toMatchObject(state.contents);
  }
}
