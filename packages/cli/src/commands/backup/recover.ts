// `queen-ts recover`: the way out when a majority of the members has lost its data.

import type { Command } from 'commander';
import { withExamples } from '../../conventions/help.ts';
import { Output, withOutput } from '../../conventions/output.ts';
import type { OutputOptions } from '../../conventions/output.ts';
import { parseName } from '../../conventions/values.ts';
import type { CliContext } from '../../host.ts';
import { printAdvice, printReport, runOffline, serveCommand } from './offline.ts';
import type { Contents } from './offline.ts';

interface RecoverReport {
  readonly dir: string;
  readonly nodeId: number;
  readonly members: readonly { readonly nodeId: number; readonly role: string }[];
  readonly lastTerm: number;
  readonly lastIndex: number;
  readonly commitIndex: number;
  readonly contents: Contents;
  /** Null if nothing was changed. */
  readonly newClusterId: string | null;
}

/** Adds the command. */
export function addRecover(program: Command, context: CliContext): void {
  const command = withOutput(program.command('recover'))
    .description('turn a stopped member into a new single-node cluster, after quorum is lost')
    .requiredOption('-d, --dir <path>', 'data directory of the member', parseName)
    .option('-y, --yes', 'do it; without this the command only explains');
  withExamples(command, ['queen-ts recover --dir data', 'queen-ts recover --dir data --yes']);
  command.action(async (options: OutputOptions & { readonly dir: string; readonly yes?: true }) => {
    const { dir, yes: isConfirmed = false } = options;
    const request = { operation: 'recover', dir, isConfirmed } as const;
    const report = await runOffline<RecoverReport>(context, request);
    if (report === undefined) return;
    const out = new Output(context, options);
    printReport(out, report, [
      ['Node', report.nodeId],
      ['Members', report.members.map(({ nodeId, role }) => `${nodeId} (${role})`).join(', ')],
      ['Last entry', `term ${report.lastTerm}, index ${report.lastIndex}`],
      ['Known committed', `up to index ${report.commitIndex}`],
    ]);
    printAdvice(context, out, isConfirmed ? outcome(report) : explanation(report));
  });
}

function explanation({ nodeId, lastIndex, commitIndex, contents }: RecoverReport): string[] {
  const doubtful = `- Entries after index ${commitIndex} are kept, although their clients may have seen an error.`;
  return [
    `Nothing was changed. With --yes, node ${nodeId} becomes the only member of a new cluster that holds the data above.`,
    `- Writes that this node had not received are lost: anything acknowledged after ${contents.lastWriteAt}.`,
    ...(lastIndex > commitIndex ? [doubtful] : []),
    '- The other members can never join with their data. Stop them, or they may go on serving the old cluster.',
    '- If several members survive, recover the one whose last entry has the highest term, then the highest index.',
    '- This cannot be undone. If a majority still has its data, start those members instead.',
  ];
}

function outcome(report: RecoverReport): string[] {
  return [
    `Node ${report.nodeId} is now the only member of the new cluster ${report.newClusterId}. Start it with:`,
    serveCommand(report),
    'Other nodes can join it only with empty directories.',
  ];
}
