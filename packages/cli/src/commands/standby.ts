// `queen-ts standby`: the planned switch to a standby, its promotion after a disaster, and the fence.

import type { LinkStatus } from '@queen-ts/client';
import type { Command } from 'commander';
import { setTimeout as pause } from 'node:timers/promises';
import { confirm, withYes } from '../conventions/confirm.ts';
import type { ConfirmOptions } from '../conventions/confirm.ts';
import { brokerCommand, withBroker } from '../conventions/connection.ts';
import type { ConnectionOptions } from '../conventions/connection.ts';
import { withExamples } from '../conventions/help.ts';
import { parseDuration, parseName } from '../conventions/values.ts';
import type { CliContext } from '../host.ts';
import { switchSites } from './standby-switch.ts';

const WAIT_MS = 30_000;

interface Options extends ConnectionOptions, ConfirmOptions {
  readonly force?: boolean;
}

interface SwitchOptions extends Options {
  readonly to: string;
  readonly toToken?: string;
  readonly wait?: number;
}

/** Adds the commands. */
export function addStandby(program: Command, context: CliContext): void {
  const standby = program.command('standby').description('move to a standby cluster');
  for (const add of [addSwitch, addPromote, addFence, addUnfence]) add(standby, context);
}

function addSwitch(parent: Command, context: CliContext): void {
  const command = withYes(
    brokerCommand(parent, 'switch', 'fence this cluster and promote its standby; loses nothing'),
  )
    .requiredOption('--to <urls>', 'the nodes of the standby, with commas', parseName)
    .option('--to-token <jwt>', 'bearer token for the standby (default: the same)')
    .option(
      '--wait <duration>',
      'how long the standby may take to catch up (default: 30s)',
      parseDuration,
    )
    .action((options: SwitchOptions) =>
      withBroker(context, options, ({ queen: source, target, out }) => {
        const { to: url, toToken: token = target.token, wait: waitMs = WAIT_MS, timeout } = options;
        const there = {
          url,
          ...(token && { token }),
          authorities: target.ca,
          ...(timeout !== undefined && { timeout }),
        };
        return withBroker(context, there, async ({ queen: standby }) => {
          const ask = (): Promise<void> =>
            confirm(
              context,
              options,
              `Stop all writes at ${target.urls.join(', ')} for good, and promote ${url}?`,
            );
          const nowMs = (): number => performance.now();
          const status = await switchSites({ source, standby, waitMs, ask, nowMs, pause });
          out.result(status, promotedText(status));
        });
      }),
    );
  withExamples(command, ['queen-ts standby switch --url a-1:6632,a-2:6632 --to b-1:6632,b-2:6632']);
}

function addPromote(parent: Command, context: CliContext): void {
  const command = withYes(
    brokerCommand(parent, 'promote', 'make this standby take writes after its source is lost'),
  )
    .option('--force', 'promote although the source may still take writes')
    .action((options: Options) =>
      withBroker(context, options, async ({ queen, out }) => {
        const { role, copiedUntil } = await queen.cluster.link();
        if (role === 'standby')
          await confirm(
            context,
            options,
            `Promote this standby? Writes after ${copiedUntil} may be lost.`,
          );
        const status = await queen.cluster.promoteStandby({ force: options.force });
        out.result(status, promotedText(status));
      }),
    );
  withExamples(command, ['queen-ts standby promote --url b-1:6632,b-2:6632']);
}

function addFence(parent: Command, context: CliContext): void {
  const command = withYes(
    brokerCommand(parent, 'fence', 'stop all writes and background work of a source'),
  ).action((options: Options) =>
    withBroker(context, options, async ({ queen, out }) => {
      await confirm(
        context,
        options,
        'Refuse all writes and pops until `queen-ts standby unfence`?',
      );
      out.result(await queen.cluster.fence(), 'The cluster is fenced.');
    }),
  );
  withExamples(command, ['queen-ts standby fence --url a-1:6632']);
}

function addUnfence(parent: Command, context: CliContext): void {
  const command = withYes(
    brokerCommand(parent, 'unfence', 'let a fenced cluster take writes again'),
  )
    .option('--force', 'also after it has handed over; stop the standby first')
    .action((options: Options) =>
      withBroker(context, options, async ({ queen, out }) => {
        await confirm(
          context,
          options,
          'Take writes again? If the standby was promoted, both sites then do.',
        );
        out.result(
          await queen.cluster.unfence({ force: options.force }),
          'The cluster takes writes.',
        );
      }),
    );
  withExamples(command, ['queen-ts standby unfence --url a-1:6632']);
}

function promotedText({ fenced, copiedUntil }: LinkStatus): string {
  if (fenced === true) return 'Promoted. The source is fenced, and nothing was lost.';
  return `Promoted, with every write that the source acknowledged before ${copiedUntil}. The source is not fenced: keep it stopped.`;
}
