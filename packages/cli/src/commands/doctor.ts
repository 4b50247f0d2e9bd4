// `queen-ts doctor`: looks for what will cause trouble, and says what to do about it. It changes nothing.

import { QueenError } from '@queen-ts/client';
import type { ClusterMembers, Queen } from '@queen-ts/client';
import { isStandby, MEMBER_PROBLEMS } from '@queen-ts/client/internal';
import type { Command } from 'commander';
import { brokerCommand, withBroker } from '../conventions/connection.ts';
import type { ConnectionOptions } from '../conventions/connection.ts';
import { EXIT } from '../conventions/exit.ts';
import { withExamples } from '../conventions/help.ts';
import type { Finding } from '../doctor/finding.ts';
import { MEMBER_CHECKS } from '../doctor/member-checks.ts';
import { QUEUE_CHECKS } from '../doctor/queue-checks.ts';
import type { CliContext } from '../host.ts';

type Row = Finding & { readonly check: string };

/** Adds the command. */
export function addDoctor(program: Command, context: CliContext): void {
  const command = brokerCommand(program, 'doctor', 'check the members and the queues for trouble')
    .option('--strict', 'exit with 2 unless every check is ok or info')
    .action((options: ConnectionOptions & { strict?: boolean }) =>
      withBroker(context, options, async ({ queen, out }) => {
        const rows: Row[] = [];
        const table = out.stream<Row>([
          { header: 'CHECK', value: (row) => row.check },
          { header: 'STATUS', value: (row) => row.status },
          { header: 'DETAIL', value: (row) => row.detail },
        ]);
        try {
          for await (const found of examine(queen)) {
            table.write(found);
            rows.push(...found);
          }
        } finally {
          if (rows.length > 0) table.end();
        }
        out.section(
          rows.filter((row) => row.fix !== undefined),
          [
            { header: 'CHECK', value: (row) => row.check },
            { header: 'WHAT TO DO', value: (row) => row.fix },
          ],
        );
        const isBad = ({ status }: Row): boolean =>
          options.strict === true ? status !== 'ok' && status !== 'info' : status === 'fail';
        if (rows.some(isBad)) context.setExitCode(EXIT.BROKER);
      }),
    );
  withExamples(command, ['queen-ts doctor', 'queen-ts doctor --strict -o json']);
}

/** Yields the members' findings together, and then those of the queues, which need a commit and may take long. */
async function* examine(queen: Queen): AsyncGenerator<Row[]> {
  const cluster = await queen.admin.getMembers().catch((error: unknown) => {
    // A tenant's token may see its queues, but not the members.
    if (error instanceof QueenError && error.status === 403) return undefined;
    throw error;
  });
  yield Object.entries(MEMBER_CHECKS).map(([check, run]): Row => {
    if (cluster !== undefined) return { check, ...run(cluster) };
    return { check, status: 'skip', detail: 'this token may not see the members' };
  });
  const obstacle = cluster && whyNoQueues(cluster);
  for (const [check, run] of Object.entries(QUEUE_CHECKS)) {
    const finding: Finding =
      obstacle === undefined
        ? await run(queen, cluster).catch(asFinding)
        : { status: 'skip', detail: obstacle };
    yield [{ check, ...finding }];
  }
}

/** A check that the node cannot serve must not hide the others, which may name the cause. */
function asFinding(error: unknown): Finding {
  if (!(error instanceof QueenError) || error.status !== 503) throw error;
  return {
    status: 'fail',
    detail: error.message,
    fix: "start every member that is down, and read this node's log",
  };
}

/** Why the node that was asked cannot show the queues, if it cannot. */
function whyNoQueues({ leaderId, members, quorum }: ClusterMembers): string | undefined {
  if (isStandby(members)) return 'this is a standby: ask its source';
  if (leaderId === 0) return 'needs a leader';
  if (quorum?.canCommit === false) return 'needs a leader that can commit';
  const self = members.find(({ local }) => local);
  if (self === undefined) return 'this node is not a member: ask one that is';
  const { problem } = self;
  return problem ? `this node is ${MEMBER_PROBLEMS[problem]}: ask another member` : undefined;
}
