// Dispatches each command to its planner, which decides and applies its effects.

import type { Command, Outcome, AckCommand, SettleCommand } from '@queen-ts/protocol';
import type { PlanContext } from '../state/plan-context.ts';
import { refuseOutsideScope } from '../state/tenancy/refuse-outside.ts';
import { planAck } from './ack/ack.ts';
import { planDeleteDeadLetters, planPurgeDeadLetters } from './dead-letters/delete.ts';
import { appendNotices } from './dead-letters/notices.ts';
import { planReplayDeadLetter } from './dead-letters/replay.ts';
import { planDeleteGroup } from './groups/delete.ts';
import { planSeek } from './groups/seek.ts';
import { planSubscribe } from './groups/subscribe.ts';
import { planRotateReceiptKey } from './pop-mode/receipt-keys.ts';
import { planReclaim } from './pop-mode/reclaim.ts';
import { planRenew } from './pop-mode/renew.ts';
import { planSetMode } from './pop-mode/set-mode.ts';
import { planSettle } from './pop-mode/settle.ts';
import { planExtend } from './pop/extend.ts';
import { planPop } from './pop/pop.ts';
import { planRelease } from './pop/release.ts';
import { planPush } from './push/push.ts';
import { planConfigure } from './queues/configure.ts';
import { planDeleteQueue } from './queues/delete.ts';
import { refuseMissing } from './refuse-missing.ts';
import { refuseNarrowed } from './refuse-narrowed.ts';
import { planTransaction } from './transaction/transaction.ts';

/** Plans one command in the scope of its caller. */
export function planCommand(context: PlanContext, command: Command): Outcome {
  context.letters.restart();
  const refusal = command.access === undefined ? undefined : refuseCaller(context, command);
  const outcome = refusal ?? context.within(command, dispatch);
  appendNotices(context);
  return outcome;
}

function refuseCaller({ state }: PlanContext, command: Command): Outcome | undefined {
  return (
    (command.access!.narrowing && refuseNarrowed(state, command)) ?? refuseOutsideScope(command)
  );
}

function refuseReports(
  { jobs, state }: PlanContext,
  command: AckCommand | SettleCommand,
): Outcome | undefined {
  const mayStore =
    command.reports !== undefined || (state.jobCount > 0 && command.errors !== undefined);
  return mayStore && command.from === undefined ? jobs.refuseReports([command]) : undefined;
}

function dispatch(context: PlanContext, command: Command): Outcome {
  const missing = refuseMissing(context, command);
  if (missing !== undefined) return missing;
  switch (command.kind) {
    case 'push':
      return planPush(context, command);
    case 'pop':
      return planPop(context, command);
    case 'ack':
      return refuseReports(context, command) ?? planAck(context, command);
    case 'transaction':
      return planTransaction(context, command);
    case 'extend':
      return planExtend(context, command);
    case 'release':
      return planRelease(context, command);
    case 'configure':
      return planConfigure(context, command);
    case 'deleteQueue':
      return planDeleteQueue(context, command);
    case 'settle':
      return refuseReports(context, command) ?? planSettle(context, command);
    case 'renew':
      return planRenew(context, command);
    case 'setMode':
      return planSetMode(context, command);
    case 'rotateReceiptKey':
      return planRotateReceiptKey(context, command);
    case 'reclaim':
      return planReclaim(context, command);
    case 'seek':
      return planSeek(context, command);
    case 'deleteGroup':
      return planDeleteGroup(context, command);
    case 'subscribe':
      return planSubscribe(context, command);
    case 'replayDeadLetter':
      return planReplayDeadLetter(context, command);
    case 'purgeDeadLetters':
      return planPurgeDeadLetters(context, command);
    case 'deleteDeadLetters':
      return planDeleteDeadLetters(context, command);
    default:
      return context.features.plan(context, command);
  }
}
