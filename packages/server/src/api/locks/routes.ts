// The route of locks and semaphores.

import { assert } from '@queen-ts/base';
import { Findings, lockResultOf, parseLocks } from '@queen-ts/protocol';
import { reportFindings } from '../../http/input/warn.ts';
import { feature, returns, route, takesBytes } from '../contract/index.ts';
import { throwIfRefused } from '../kv/kv.ts';
import { KV_STORE_ERRORS } from '../kv/routes.ts';
import { requestOptions } from '../request-options.ts';
import * as schemas from './schemas.ts';

const LOCK = { op: 'acquire', name: 'nightly-report', owner: 'worker-1' };

export const LOCKS_API = feature({ section: 'Locks', scope: 'tenant', schemas }, [
  route({
    on: 'POST /api/v1/locks',
    id: 'locks',
    takesJoinedCalls: true,
    role: 'read-write',
    input: { reviewsBodyOnDemand: true },
    summary: 'Acquires, renews, releases and shows locks and semaphores.',
    description:
      'Up to 64 operations, each on a different lock, in one atomic step. A lock that is held or ' +
      'lost is a result with status 200.',
    body: takesBytes(schemas.LocksBody, { 'acquire a lock': [{ ...LOCK, ttlSeconds: 30 }] }),
    responses: {
      200: returns(
        schemas.LocksResponse,
        {
          results: [
            {
              index: 0,
              ...LOCK,
              acquired: true,
              slot: 0,
              token: 7,
              guard: {
                op: 'check',
                ns: 'queen-locks',
                key: 'nightly-report#0',
                expect: 7,
                required: true,
              },
            },
          ],
        },
        'One result per operation.',
      ),
    },
    errors: [...KV_STORE_ERRORS, 'locks_bad_request'],
    async handle({ edge, exchange, write, body }) {
      const findings = new Findings();
      const command = parseLocks(body, findings);
      reportFindings(exchange, findings, body);
      const timeoutMs = edge.config.statementTimeoutMs;
      const outcome = await edge.broker.submit(
        command,
        requestOptions(edge, { ...write, timeoutMs }),
      );
      throwIfRefused(outcome);
      assert(outcome.kind === 'locks', () => `a lock call came to ${outcome.kind}`);
      edge.counters.state.countLocks(command.ops, outcome.results);
      const results = command.ops.map((op, index) => {
        const result = lockResultOf(op, outcome.results[index]!, edge.broker.calendar);
        return { index, op: op.op, name: op.name, ...result };
      });
      return { results };
    },
  }),
]);
