// `queen-ts apply` and `queen-ts export`: the configuration as a file. Only these commands load the YAML library.

import type { Command } from 'commander';
import { brokerCommand, withBroker } from '../conventions/connection.ts';
import type { ConnectionOptions, Session } from '../conventions/connection.ts';
import { CliError, EXIT } from '../conventions/exit.ts';
import { withExamples } from '../conventions/help.ts';
import type { Column } from '../conventions/output.ts';
import type { CliContext } from '../host.ts';
import type { Applied } from '../configuration/apply.ts';
import { sourceOf } from '../input/lines.ts';

interface ApplyOptions extends ConnectionOptions {
  readonly file: readonly string[];
  readonly dryRun?: boolean;
  readonly check?: boolean;
  readonly yes?: boolean;
}

const DRY_RESULTS: Readonly<Record<Applied['result'], string>> = {
  created: 'would create',
  configured: 'would configure',
  unchanged: 'unchanged',
};

const OTHER_COLUMNS: readonly Column<Applied>[] = [
  { header: 'GROUP', value: (row) => row.group },
  { header: 'SCHEDULE', value: (row) => row.schedule },
];

/** Shown only if a row has a value for them. */
const RARE_COLUMNS: readonly Column<Applied>[] = [
  { header: 'POOL', value: (row) => row.pool },
  { header: 'EPHEMERAL', value: (row) => row.ephemeral },
  { header: 'QUOTA', value: (row) => row.quota },
  { header: 'KEY', value: (row) => row.key },
];

/** Adds `apply`. */
export function addApply(program: Command, context: CliContext): void {
  const command = brokerCommand(program, 'apply', 'make queues, groups and schedules match files')
    .requiredOption(
      '-f, --file <file>',
      'YAML or JSON; - for standard input; may be repeated',
      addFile,
    )
    .option('--dry-run', 'show the changes and make none')
    .option('--check', 'the same, and exit with 1 if there are any')
    .option('-y, --yes', 'let kafkaCleanup delete the messages from before the oldest Kafka record')
    .action((options: ApplyOptions) =>
      withBroker(context, options, (session) => apply(context, session, options)),
    );
  withExamples(command, [
    'queen-ts apply -f queues.yaml --dry-run',
    `echo '{"name":"orders","options":{"leaseTime":60}}' | queen-ts apply -f -`,
  ]).addHelpText('after', '\nAn option that the file leaves out returns to its default.');
}

function addFile(path: string, earlier: readonly string[] = []): readonly string[] {
  return earlier.includes(path) ? earlier : [...earlier, path];
}

async function apply(
  context: CliContext,
  { queen, out }: Session,
  { file, dryRun = false, check = false, yes = false }: ApplyOptions,
): Promise<void> {
  const sources = file.map((path) => sourceOf(context, path));
  const { applyAll } = await import('../configuration/apply.ts');
  const { readManifests } = await import('../configuration/manifest.ts');
  const manifests = await readManifests(sources);
  if (manifests.length === 0)
    throw new CliError(
      `${sources.map(({ name }) => name).join(', ')}: there is no queue`,
      EXIT.NOTHING,
    );
  const applied: Applied[] = [];
  const remarks: string[] = [];
  const options = {
    isDryRun: dryRun || check,
    force: yes,
    onRemark: (remark: string) => void remarks.push(remark),
  };
  try {
    for await (const row of applyAll(queen, manifests, options)) applied.push(row);
  } finally {
    const isMixed = manifests.some(({ kind }) => kind !== 'queue');
    const rare = RARE_COLUMNS.filter(({ value }) => applied.some(value));
    if (applied.length > 0)
      out.list(applied, [
        { header: 'QUEUE', value: (row) => row.queue },
        ...(isMixed ? [...OTHER_COLUMNS, ...rare] : []),
        {
          header: 'RESULT',
          value: ({ result }) => (options.isDryRun ? DRY_RESULTS[result] : result),
        },
        { header: 'CHANGES', value: (row) => row.changes.join(', ') },
      ]);
  }
  for (const { name } of manifests.filter((it) => it.kind === 'queue')) {
    if (name !== name.trim()) out.note(`The name "${name}" begins or ends with white space.`);
  }
  for (const remark of remarks) out.note(remark);
  if (check && applied.some(({ result }) => result !== 'unchanged'))
    throw new CliError('the broker differs from the file; nothing was changed');
  if (dryRun) out.note('Dry run: nothing was changed.');
}

/** Adds `export`. */
export function addExport(program: Command, context: CliContext): void {
  const command = brokerCommand(program, 'export', 'write the configuration as a file for apply')
    .option('--quotas', "add the quotas of all tenants; it needs an admin's token")
    .option('--keys', "add the keys, without their secrets; it needs an admin's token")
    .action((options: ConnectionOptions & { readonly quotas?: boolean; readonly keys?: boolean }) =>
      withBroker(context, options, async ({ queen, out }) => {
        const { exportAll, exportKeys, exportQuotas } = await import('../configuration/export.ts');
        if (out.format !== 'table')
          throw new CliError('export writes YAML: leave out the output option');
        // Nothing is written before all is read, so a failure leaves no partial file.
        let text = '';
        for await (const document of exportAll(queen)) text += document;
        if (options.quotas) for await (const document of exportQuotas(queen)) text += document;
        if (options.keys) for await (const document of exportKeys(queen)) text += document;
        context.writeOut(text);
      }),
    );
  withExamples(command, ['queen-ts export > queen.yaml']);
}
