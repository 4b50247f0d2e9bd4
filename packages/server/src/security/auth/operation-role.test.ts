// The operation decides the role, not the route: whatever route a token uses, no command reaches the
// broker that needs more than the token has.

import { expect, test } from 'vitest';
import { z } from 'zod';
import { ROUTES } from '../../api/index.ts';
import { readConfig } from '../../config/config.ts';
import { CALLER_CONFIG, fullPath } from '../../testing/callers.ts';
import { engineEdge } from '../../testing/engine-edge.ts';
import { CASES, createOwnedData } from '../../testing/isolation-cases.ts';
import { bearer, JWT_ENV } from '../../testing/tokens.ts';

const PRODUCING = ['jobs', 'push', 'timers.schedule'];
const CONSUMING = [
  'pop',
  'ack',
  'ackLeases',
  'settle',
  'extend',
  'renew',
  'transaction',
  'positions',
  'seek',
  'setPause',
  'pausePartition',
  'retryGroup',
  'setLimits',
  'setPool',
  'setPoolKey',
  'pausePoolKey',
  'readPoolKeys',
  'readPoolMemory',
  'repair',
  'subscribe',
  'configure',
  'configureTopic',
  'declareEphemeral',
  'replayDeadLetter',
  'deleteDeadLetters',
  'redrive',

  'timers.cancel',
  'schedule',
  'fireTimer',
  'changeJob',
  'retryJob',
  'setMode.tasks',
  'setTask',
  'jobHistories',
  'jobEvent',
  'unblockJobs',
  'kv',
  'kvRead',
  'locks',
  'trace',
  'registerStream',
  'deleteStream',
  'claimStream',
  'streamCycle',
];

/** What each role may have the broker do. Everything else, a new command included, needs `admin`. */
const ALLOWED = {
  'read-only': ['kvRead', 'readPoolKeys', 'readPoolMemory'],
  'write-only': PRODUCING,
  'read-write': [...PRODUCING, ...CONSUMING],
};

// Signing a token takes longer than a request.
const tokens = {};
for (const role of ['admin', ...Object.keys(ALLOWED)]) tokens[role] = await bearer({ role });

function operationsOf(command): string[] {
  if (command.kind === 'timers') return command.operations.map(({ op }) => `timers.${op}`);
  if (command.kind === 'setMode' && command.group === 'tasks') return ['setMode.tasks'];
  return [command.kind, ...(command.riders ?? []).flatMap(operationsOf)];
}

function startNode() {
  const { app, broker, driver, edge } = engineEdge({
    ...CALLER_CONFIG,
    jwt: readConfig(JWT_ENV).jwt,
  });
  driver.checksRows = false;
  const operations: string[] = [];
  for (const hook of ['onSubmit', 'onPop']) {
    const plan = broker[hook];
    broker[hook] = (command, options) => {
      operations.push(...operationsOf(command));
      return plan(command, options);
    };
  }
  const send = async (role, [method, path, body, headers]) => {
    operations.length = 0;
    const response = await app.request(fullPath(path), {
      method,
      headers: { ...headers, ...tokens[role] },
      body: JSON.stringify(body),
    });
    const text = await response.text();
    const isEvents = response.headers.get('content-type') === 'text/event-stream';
    return {
      status: response.status,
      body: isEvents ? text : text && JSON.parse(text),
      operations,
    };
  };
  return { send, accessControl: edge.accessControl };
}

test.each(Object.keys(CASES))('%s does nothing beyond the role of its caller @slow', async (id) => {
  for (const callOf of CASES[id]) {
    const { send } = startNode();
    const call = callOf(await createOwnedData(async (...it) => (await send('admin', it)).body));
    for (const [role, allowed] of Object.entries(ALLOWED)) {
      const { operations } = await send(role, call);
      expect(
        operations.filter((it) => !allowed.includes(it)),
        role,
      ).toEqual([]);
    }
  }
});

test('of the routes below read-write, only that of timers lets its body choose the operation', () => {
  const choosing = ROUTES.flatMap(({ id, role, body }) => {
    if (body === undefined || role === 'read-write' || role === 'admin') return [];
    const schema = JSON.stringify(
      z.toJSONSchema(body.schema, { io: 'input', unrepresentable: 'any' }),
    );
    const choices = [...schema.matchAll(/"(?:op|type)":\{[^{}]*"(?:enum|const)":(\[.*?\]|".*?")/g)];
    return [...new Set(choices.flatMap(([, json]) => JSON.parse(json)))].map((op) => `${id} ${op}`);
  });
  expect(choosing).toEqual([
    'writeTimers schedule',
    'writeTimers reschedule',
    'writeTimers cancel',
  ]);
});

test('a write-only token cannot cancel a timer, also beside a schedule, and changes nothing', async () => {
  const { send, accessControl } = startNode();
  const timer = (op, timerKey) => ({ op, queue: 'q', timerKey, delayMs: 1e6, payload: 'MQ==' });
  expect((await send('write-only', ['POST', '/timers', [timer('schedule', 'a')]])).status).toBe(
    200,
  );
  const mixed = ['POST', '/timers', [timer('schedule', 'b'), timer(' Cancel', 'a')]];
  expect(await send('write-only', mixed)).toMatchObject({
    status: 403,
    body: { code: 'forbidden', detail: 'cancelling a timer needs the role read-write or admin' },
    operations: [],
  });
  expect(accessControl.refusals.get('role')).toBe(1);
  expect((await send('read-write', mixed)).status).toBe(200);
});
