// `queen-ts recover`: the way out when a majority of the members has lost its data, or a segment has no good copy.

import type { Command } from 'commander';
import { withExamples } from '../../conventions/help.ts';
import { Output, withOutput } from '../../conventions/output.ts';
import type { OutputOptions } from '../../conventions/output.ts';
import { parseName } from '../../conventions/values.ts';
import type { CliContext } from '../../host.ts';
import { DEFAULT_TENANT, printAdvice, printReport, runOffline, serveCommand } from './offline.ts';
import type { Contents } from './offline.ts';

const LOSS_LABELS = {
  messages: 'messages',
  records: 'Kafka records',
  deadLetter: 'dead letters',
  timer: 'timer',
  transactionBatch: 'batch of a Kafka transaction',
  jobData: 'data of a job',
  finishedJobs: 'records of finished jobs',
} as const;

interface Loss {
  readonly kind: keyof typeof LOSS_LABELS;
  readonly tenant: string;
  readonly queue: string | null;
  readonly name: string;
  readonly offset: number | null;
  readonly count: number;
}

interface RecoverFlags extends OutputOptions {
  readonly dir: string;
  readonly salvage?: true;
  readonly yes?: true;
}

interface RecoverReport {
  readonly dir: string;
  readonly nodeId: number;
  readonly members: readonly { readonly nodeId: number; readonly role: string }[];
  readonly lastTerm: number;
  readonly lastIndex: number;
  readonly commitIndex: number;
  /** Present if another member has told this one of entries that it lacks. */
  readonly missingUpToIndex?: number;
  readonly contents: Contents;
  /** Only with `--salvage`. */
  readonly damage?: readonly string[];
  readonly lost?: readonly Loss[];
  /** Null if nothing was changed. */
  readonly newClusterId: string | null;
}

/** Adds the command. */
export function addRecover(program: Command, context: CliContext): void {
  const command = withOutput(program.command('recover'))
    .description('turn a stopped member into a new single-node cluster, after quorum is lost')
    .requiredOption('-d, --dir <path>', 'data directory of the member', parseName)
    .option('--salvage', 'list the messages that damaged segments have lost, and keep all the rest')
    .option('-y, --yes', 'do it; without this the command only explains');
  withExamples(command, [
    'queen-ts recover --dir data',
    'queen-ts recover --dir data --yes',
    'queen-ts recover --dir data --salvage',
  ]);
  command.action(async (options: RecoverFlags) => {
    const { dir, yes: isConfirmed = false, salvage: isSalvage = false } = options;
    const request = { operation: 'recover', dir, isConfirmed, isSalvage } as const;
    const report = await runOffline<RecoverReport>(context, request);
    if (report === undefined) return;
    const out = new Output(context, options);
    printReport(out, report, [
      ['Node', report.nodeId],
      ['Members', report.members.map(({ nodeId, role }) => `${nodeId} (${role})`).join(', ')],
      ['Last entry', `term ${report.lastTerm}, index ${report.lastIndex}`],
      ['Known committed', `up to index ${report.commitIndex}`],
      [
        'Known missing',
        report.missingUpToIndex &&
          `up to index ${report.missingUpToIndex}: another member had newer data`,
      ],
      ...(report.damage ?? []).map((it) => ['Damaged', it] as const),
    ]);
    printLosses(out, report.lost ?? []);
    printAdvice(context, out, isConfirmed ? outcome(report) : explanation(report));
  });
}

function printLosses(out: Output, lost: readonly Loss[]): void {
  const hasTenants = lost.some(({ tenant }) => tenant !== DEFAULT_TENANT);
  out.section<Loss>(lost, [
    { header: 'LOST', value: (it) => LOSS_LABELS[it.kind] },
    ...(hasTenants ? [{ header: 'TENANT', value: (it: Loss) => it.tenant }] : []),
    { header: 'QUEUE', value: (it) => it.queue },
    { header: 'PARTITION OR KEY', value: (it) => it.name },
    { header: 'FIRST OFFSET', value: (it) => it.offset },
    { header: 'COUNT', value: (it) => it.count },
  ]);
}

function explanation({ lost, nodeId, lastIndex, commitIndex, contents }: RecoverReport): string[] {
  const doubtful = `- Entries after index ${commitIndex} are kept, although their clients may have seen an error.`;
  return [
    `Nothing was changed. With --yes, node ${nodeId} becomes the only member of a new cluster that holds the data above.`,
    ...(lost === undefined
      ? []
      : [
          lost.length === 0
            ? '- No message was lost to damage.'
            : '- What is listed as lost is given up, and consumers skip it.',
        ]),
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
