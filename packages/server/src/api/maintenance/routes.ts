// Routes that pause and resume pushes or pops in the whole cluster.

import { readMaintenance } from '@queen-ts/engine';
import type { Maintenance } from '@queen-ts/engine';
import type { z } from 'zod';
import { feature, returns, route, takes } from '../contract/index.ts';
import type { Call } from '../contract/index.ts';
import { readState, submitCommand } from '../control.ts';
import * as schemas from './schemas.ts';

const FLAGS = returns(
  schemas.MaintenanceAnswer,
  { maintenanceMode: false, popMaintenanceMode: false, bufferedMessages: 0, bufferHealthy: true },
  'The push and pop maintenance flags.',
);

const POP_FLAG = returns(
  schemas.PopMaintenanceAnswer,
  { popMaintenanceMode: false, message: 'pops are not paused' },
  'The pop maintenance flag.',
);

const CHANGE = {
  body: takes(schemas.MaintenanceBody, { pause: { enabled: true }, resume: { enabled: false } }),
} as const;

export const MAINTENANCE_API = feature({ section: 'Maintenance', scope: 'cluster', schemas }, [
  route({
    on: 'GET /api/v1/system/maintenance',
    id: 'showMaintenance',
    role: 'admin',
    summary: 'Shows whether pushes and pops are paused.',
    responses: { 200: FLAGS },
    handle: async ({ edge }) => showAll(await readState(edge, readMaintenance)),
  }),
  route({
    ...CHANGE,
    on: 'POST /api/v1/system/maintenance',
    id: 'changeMaintenance',
    role: 'admin',
    summary: 'Pauses or resumes pushes in the whole cluster.',
    description: 'While paused, a push returns 503 `maintenance`.',
    responses: { 200: FLAGS },
    handle: async (call) => ({ ...showAll(await pause(call, 'push')), mirrored: true }),
  }),
  route({
    on: 'GET /api/v1/system/maintenance/pop',
    id: 'showPopMaintenance',
    role: 'admin',
    summary: 'Shows whether pops are paused.',
    responses: { 200: POP_FLAG },
    handle: async ({ edge }) => showPop(await readState(edge, readMaintenance)),
  }),
  route({
    ...CHANGE,
    on: 'POST /api/v1/system/maintenance/pop',
    id: 'changePopMaintenance',
    role: 'admin',
    summary: 'Pauses or resumes pops in the whole cluster.',
    description: 'While paused, a pop returns 204 with `Queen-Pop-Reason: paused`.',
    responses: { 200: POP_FLAG },
    handle: async (call) => ({ ...showPop(await pause(call, 'pop')), mirrored: true }),
  }),
]);

function pause(
  { edge, write, body }: Call<unknown, unknown, { enabled: boolean }>,
  requests: 'push' | 'pop',
): Promise<Maintenance> {
  return submitCommand(edge, write, { kind: 'maintenance', requests, paused: body.enabled });
}

/** Both flags. Nothing is ever buffered: a paused push is rejected. */
function showAll({
  pushPaused,
  popPaused,
}: Maintenance): z.infer<typeof schemas.MaintenanceAnswer> {
  return {
    maintenanceMode: pushPaused,
    popMaintenanceMode: popPaused,
    bufferedMessages: 0,
    bufferHealthy: true,
  };
}

function showPop({ popPaused }: Maintenance): z.infer<typeof schemas.PopMaintenanceAnswer> {
  const message = popPaused
    ? 'pops are paused and return no messages until they are resumed'
    : 'pops are not paused';
  return { popMaintenanceMode: popPaused, message };
}
