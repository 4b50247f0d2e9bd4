// Runs one offline operation for the CLI, which cannot load the broker's code: `main.js --offline <JSON>`.
// The report goes to standard output as JSON, a failure to standard error as one line.

import { z } from 'zod';
import { readConfig } from '../../config/config.ts';
import { refusalText, StartRefusal } from '../../system/refusal.ts';
import { ChainInput, InputAbandoned } from './chain-input.ts';
import { recoverMember, restoreBackup, verifyBackup } from './operations.ts';

/** A path, or the moment up to which the chain on standard input is read. */
const File = z.union([
  z.string(),
  z.object({ atMs: z.number() }).transform(({ atMs }) => new ChainInput(process.stdin, atMs)),
]);

const Request = z.discriminatedUnion('operation', [
  z.object({ operation: z.literal('verify'), file: File }),
  z.object({ operation: z.literal('restore'), file: File, dir: z.string() }),
  z.object({
    operation: z.literal('recover'),
    dir: z.string(),
    isConfirmed: z.boolean(),
    isSalvage: z.boolean().default(false),
  }),
]);

/** Only these are read, so that a mistake in an unrelated variable does not block a recovery. */
const VARIABLES = [
  'QUEEN_RAFT_NODE_ID',
  'HOSTNAME',
  'QUEEN_DEDUP_MEMORY_BYTES',
  'QUEEN_RAFT_MAX_CLUSTER_VERSION',
];

/** Resolves with the exit code. */
export async function runOffline(json: string): Promise<number> {
  try {
    const report = await run(Request.parse(JSON.parse(json)));
    process.stdout.write(`${JSON.stringify(report)}\n`);
    return 0;
  } catch (error) {
    if (error instanceof InputAbandoned) return 1;
    const isSystemError = error instanceof Error && 'syscall' in error;
    const text = refusalText(isSystemError ? new StartRefusal(error.message) : error);
    process.stderr.write(`queen-ts: ${text}\n`);
    return 1;
  }
}

function run(request: z.infer<typeof Request>): Promise<object> {
  const settings = readConfig(Object.fromEntries(VARIABLES.map((it) => [it, process.env[it]])));
  switch (request.operation) {
    case 'verify':
      return verifyBackup(request.file, settings);
    case 'restore':
      return restoreBackup(request, settings);
    case 'recover':
      return recoverMember(request, settings);
  }
}
