// The route that extends a lease.

import { Findings, parseExtend, RECEIPT_PREFIX, renderExtend } from '@queen-ts/protocol';
import { reportFindings } from '../../http/input/warn.ts';
import { verbatim } from '../../http/response/paced-json.ts';
import { acceptsLate } from '../ack/late.ts';
import { feature, returns, route, takesBytes } from '../contract/index.ts';
import { submitCommand } from '../control.ts';
import { LEASE_ID, MILLISECONDS } from '../examples.ts';
import { extendReceipt } from '../pop-mode/renew.ts';
import * as schemas from './schemas.ts';

export const LEASE_API = feature({ section: 'Acknowledge', scope: 'tenant', schemas }, [
  route({
    on: 'POST /api/v1/lease/:leaseId/extend',
    id: 'extendLease',
    role: 'read-write',
    openTo: 'clients',
    summary: 'Extends an active lease.',
    description:
      'Applies to every partition of the pop. An expired lease is extended only with `Queen-Accept-Late`.',
    acceptsLate: true,
    body: {
      ...takesBytes(schemas.ExtendBody, { 'two minutes from now': { seconds: 120 } }),
      isRequired: false,
    },
    responses: {
      200: returns(
        schemas.ExtendAnswer,
        {
          leaseId: LEASE_ID,
          success: true,
          renewed: 1,
          newExpiresAt: MILLISECONDS,
          expiresAt: MILLISECONDS,
          lease_expires_at: MILLISECONDS,
        },
        '`renewed` is 0 and `success` is false if the lease is unknown or has expired.',
      ),
    },
    bodyBudget: 'ackBudget',
    async handle({ edge, exchange, params: { leaseId }, body }) {
      const findings = new Findings();
      const command = parseExtend(leaseId, body, findings);
      reportFindings(exchange, findings);
      if (leaseId.startsWith(RECEIPT_PREFIX))
        return extendReceipt(edge, { exchange, body }, leaseId);
      const asked = acceptsLate(exchange) ? ({ ...command, acceptsLate: true } as const) : command;
      const outcome = await submitCommand(edge, { exchange, body }, asked);
      return verbatim(renderExtend(outcome, leaseId, edge.broker.calendar));
    },
  }),
]);
