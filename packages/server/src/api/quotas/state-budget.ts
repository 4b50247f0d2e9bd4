// `GET /api/v1/resources/state-budget`: how full the state budget is, and who holds it.

import { ENGINE_LIMITS_DEFAULT, readBudgetHolders } from '@queen-ts/engine';
import { BrokerError, DEFAULT_TENANT } from '@queen-ts/protocol';
import type { OutcomeFor } from '@queen-ts/protocol';
import { z } from 'zod';
import { principalOf } from '../../http/request/principal.ts';
import { isConfined } from '../../security/auth/claims.ts';
import { feature, returns, route } from '../contract/index.ts';
import type { Call } from '../contract/index.ts';
import { readState, submitCommand } from '../control.ts';
import { Count } from '../fields.ts';

const KINDS = {
  jobs: 5200,
  kv: 800,
  timers: 0,
  schedules: 0,
  pools: 0,
  streams: 0,
  traces: 0,
  other: 0,
};

const StateBudgetAnswer = z
  .object({
    usedBytes: Count.describe("For a tenant's token, what that tenant holds."),
    maxBytes: Count.describe(
      "`QUEEN_STATE_MAX_BYTES` of this node. For a tenant's token, its share while no other tenant holds anything.",
    ),
    usedRatio: z.number().describe('That of the budget, or of the fullest share if it is higher.'),
    tenants: z
      .array(
        z.object({
          tenant: z.string(),
          usedBytes: Count,
          maxBytes: Count.describe(
            "What it may hold beside what the others hold now. A tenant's token gets its largest share.",
          ),
          kinds: z.object(
            Object.fromEntries(Object.keys(KINDS).map((kind) => [kind, Count])) as Record<
              keyof typeof KINDS,
              typeof Count
            >,
          ),
        }),
      )
      .describe('The ten largest, the largest first.'),
    holders: z
      .array(
        z.object({
          tenant: z.string(),
          kind: z.enum(['jobs', 'timers', 'kv', 'pools']),
          name: z.string().describe('A queue, a KV namespace or a pool.'),
          bytes: Count.describe('An estimate.'),
        }),
      )
      .describe('The ten largest of those tenants, the largest first.'),
    truncated: z.boolean().describe('A tenant has too many names of a kind to compare them all.'),
  })
  .describe('How full the memory budget of the state is, and who holds it.');

const USAGE = { usedBytes: 6000, maxBytes: 12_000 };

const LEADER_WAIT_MS = 2000;

/** Undefined without pools, or if no leader tells it: the rest of the usage is still worth showing. */
async function readPoolMemory(
  { edge, exchange }: Pick<Call, 'edge' | 'exchange'>,
  only: string | undefined,
): Promise<OutcomeFor<'readPoolMemory'> | undefined> {
  const hasPools = await readState(edge, function* (view) {
    if (view.spend(1)) yield;
    return view.state.hasPools;
  });
  if (!hasPools) return undefined;
  const write = { exchange, timeoutMs: LEADER_WAIT_MS };
  return submitCommand(edge, write, { kind: 'readPoolMemory', only }).catch((error: unknown) => {
    if (!(error instanceof BrokerError) || error.code === 'internal') throw error;
    return undefined;
  });
}

export const STATE_BUDGET_API = feature(
  { section: 'Tenants', scope: 'tenant', schemas: { StateBudgetAnswer } },
  [
    route({
      on: 'GET /api/v1/resources/state-budget',
      id: 'stateBudget',
      role: 'read-only',
      summary: 'Shows how full the memory budget of the state is, and who holds it.',
      description:
        "A tenant's token sees only that tenant. A token that lacks some queues is refused.",
      responses: {
        200: returns(
          StateBudgetAnswer,
          {
            ...USAGE,
            usedRatio: 0.5,
            tenants: [{ tenant: 'acme', ...USAGE, kinds: KINDS }],
            holders: [{ tenant: 'acme', kind: 'jobs', name: 'reports', bytes: 5200 }],
            truncated: false,
          },
          "The usage as this node has it, with the leader's keys of pools.",
        ),
      },
      errors: ['forbidden'],
      async handle({ edge, exchange }) {
        const principal = principalOf(exchange);
        if (principal.grants?.includes('*') === false)
          throw new BrokerError('forbidden', 'the state budget needs a token for all queues');
        const max = edge.config.stateBytesMax ?? ENGINE_LIMITS_DEFAULT.stateBytesMax;
        const isOperator = !isConfined(principal) && principal.tenant === DEFAULT_TENANT;
        const only = isOperator ? undefined : principal.tenant;
        const ofLeader = await readPoolMemory({ edge, exchange }, only);
        return readState(edge, (view) => readBudgetHolders(view, max, only, ofLeader));
      },
    }),
  ],
);
