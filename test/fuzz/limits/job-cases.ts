// The limits of the routes for jobs, by route id.

import { ANY_PAYLOAD, limitCase, names } from './limit-case.ts';
import type { LimitCase } from './limit-case.ts';
import { headersOf, MESSAGE_LIMITS } from './message-cases.ts';
import { times } from './scene.ts';
import type { Popped, Scene } from './scene.ts';

const PROGRESS = { max: 1024, status: 413 };

/** Submits a job and pops it. */
async function startJob(scene: Scene): Promise<void> {
  const { queue } = scene;
  const { jobs } = await scene.ask<{ jobs: [{ id: string }] }>('POST', 'jobs', {
    jobs: [{ queue, payload: 1 }],
  });
  scene.ids['job'] = jobs[0].id;
  scene.popped = (
    await scene.ask<{ messages: Popped[] }>(
      'GET',
      `pop/queue/${encodeURIComponent(queue)}?wait=false`,
    )
  ).messages;
}

const idOf = (scene: Scene): string => scene.ids['job'] ?? '0'.repeat(25);
const STARTED = { prepare: startJob, path: (scene: Scene) => ({ jobId: idOf(scene) }) };

/** See {@link LimitCase}. */
export const JOB_CASES: Readonly<Record<string, readonly LimitCase[]>> = {
  submitJobs: [
    limitCase({
      form: 'delayed jobs',
      limits: {
        count: { max: 1000, status: 413 },
        names: names(413),
        key: { max: 512, status: 400 },
        headerCount: MESSAGE_LIMITS.headerCount,
        headerBytes: MESSAGE_LIMITS.headerBytes,
        payload: ANY_PAYLOAD,
      },
      body: (scene, sizes) => ({
        jobs: times(sizes.count, (i) => ({
          queue: scene.queue,
          partition: scene.partition(i),
          group: scene.group,
          key: scene.text(sizes.key, i),
          transactionId: scene.text(sizes.key, i),
          delayMs: 1,
          headers: headersOf(scene, sizes),
          payload: scene.json(sizes.payload),
        })),
      }),
    }),
    limitCase({
      form: 'dependent jobs',
      limits: { count: { max: 1000, status: 413 }, dependencies: { max: 1000, status: 400 } },
      fits: ({ count, dependencies }) => count * dependencies <= 20_000,
      prepare: startJob,
      body: (scene, { count, dependencies }) => ({
        jobs: times(count, () => ({
          queue: scene.queue,
          payload: 1,
          dependsOn: times(dependencies, () => idOf(scene)),
        })),
      }),
    }),
  ],
  writeJobSteps: [
    limitCase({
      form: 'steps',
      prepare: startJob,
      limits: {
        count: { max: 1000, status: 400 },
        name: { max: 256, status: 400 },
        result: ANY_PAYLOAD,
      },
      body: (scene, { count, name, result }) => ({
        jobs: [
          {
            id: idOf(scene),
            leaseId: scene.message(0).leaseId,
            entries: times(count, (i) => ({
              kind: 'run',
              name: scene.text(name, i),
              result: scene.json(result),
            })),
          },
        ],
      }),
    }),
    limitCase({
      form: 'calls',
      prepare: startJob,
      limits: { count: { max: 1000, status: 400 }, key: { max: 512, status: 400 } },
      body: (scene, { count, key }) => ({
        jobs: [
          {
            id: idOf(scene),
            leaseId: scene.message(0).leaseId,
            entries: times(count, (i) => ({
              kind: 'call',
              name: 'child',
              job: {
                queue: scene.queue,
                partition: scene.partition(i),
                key: scene.text(key, i),
                payload: 1,
              },
            })),
          },
        ],
      }),
    }),
  ],
  sendJobEvent: [
    limitCase({
      ...STARTED,
      limits: { name: { max: 256, status: 400 }, data: ANY_PAYLOAD },
      body: (scene, { name, data }) => ({
        name: scene.text(name, 0),
        id: scene.text(name, 1),
        data: scene.json(data),
      }),
    }),
  ],
  unblockJobs: [
    limitCase({
      limits: { queue: { max: 512, status: 400 } },
      body: (_, { queue }) => ({ queue: 'q'.repeat(queue) }),
    }),
  ],
  readJobs: [
    limitCase({
      limits: { count: { max: 1000, status: 400 }, id: { max: 128, status: 400 } },
      body: (_, { count, id }) => ({ ids: times(count, (i) => String(i).padEnd(id, '-')) }),
    }),
  ],
  reportJobProgress: [
    limitCase({
      ...STARTED,
      limits: { progress: PROGRESS },
      body: (scene, { progress }) => ({
        leaseId: scene.message(0).leaseId,
        progress: scene.json(progress),
      }),
    }),
  ],
  completeJob: [
    limitCase({
      ...STARTED,
      limits: { progress: PROGRESS, result: ANY_PAYLOAD },
      body: (scene, { progress, result }) => ({
        leaseId: scene.message(0).leaseId,
        progress: scene.json(progress),
        result: scene.json(result),
      }),
    }),
  ],
};
