// Why a node did not start, as one line for the operator. An error that nobody foresaw keeps its stack.

import { isError } from '@queen-ts/base';
import { HistoryConflictError } from '@queen-ts/cluster';
import { StorageError } from '@queen-ts/storage';
import { ConfigError } from '../config/config-error.ts';
import { escapeControls } from '../logging/controls.ts';

/** What the remedies call the settings: variables for the program, options for an embedded broker. */
interface SettingNames {
  readonly port: string;
  readonly dir: string;
  readonly host: string;
}

const VARIABLES: SettingNames = { port: 'PORT', dir: 'QUEEN_RAFT_DIR', host: 'QUEEN_BIND_ADDR' };

const HISTORY_REMEDY =
  'Members were probably started from older copies of their data, and acknowledged messages may exist on one side only. ' +
  'This node has stopped with its log unchanged. To keep its history: stop all other members, run `queen-ts recover --dir <its data directory>`, and add the others again with empty directories. ' +
  'To keep the other history: move this data directory away and replace this member (docs/operating/backup.md#two-histories)';

/** Something about the machine keeps the node from starting. The message is one line for the operator. */
export class StartRefusal extends Error {
  override readonly name = 'StartRefusal';
}

/** Says what keeps a node from listening for the other members; any other error stays as it is. */
export function peerListenRefusal(error: unknown): unknown {
  if (!isListenError(error)) return error;
  const host = error.address ?? error.hostname ?? '';
  const where = error.port === undefined ? host : `${host}:${error.port}`;
  return new StartRefusal(
    `cannot listen on ${where} for the other members (${error.code}): set QUEEN_RAFT_LISTEN`,
  );
}

interface ListenError extends Error {
  readonly code: string;
  readonly syscall: string;
  readonly address?: string;
  readonly hostname?: string;
  readonly port?: number;
}

/** Returns the text to show. Control characters, which a path may contain, are escaped. */
export function refusalText(error: unknown, names: SettingNames = VARIABLES): string {
  return escapeControls(describe(error, names));
}

function describe(error: unknown, names: SettingNames): string {
  if (error instanceof ConfigError || error instanceof StorageError) return error.message;
  if (error instanceof StartRefusal) return error.message;
  if (error instanceof HistoryConflictError) return `${error.message}. ${HISTORY_REMEDY}`;
  if (isListenError(error)) {
    const host = error.address ?? error.hostname ?? '';
    const where = error.port === undefined ? host : `${host}:${error.port}`;
    return `cannot listen on ${where} (${error.code}): ${listenReason(error, names)}`;
  }
  return isError(error) ? (error.stack ?? error.message) : String(error);
}

function listenReason(error: ListenError, { port, dir, host }: SettingNames): string {
  const reasons = new Map([
    [
      'EADDRINUSE',
      `the port is in use: stop what listens there, or set ${port} (and ${dir} for a second node)`,
    ],
    ['EACCES', `this user may not open the port: set ${port} to 1024 or more`],
    ['EADDRNOTAVAIL', `this machine does not have the address: set ${host}`],
    ['ENOTFOUND', `the host name is not known: set ${host}`],
  ]);
  return reasons.get(error.code) ?? error.message;
}

/** True for a failure to resolve or bind the address of a listener. */
export function isListenError(error: unknown): error is ListenError {
  if (!isError(error) || !('code' in error) || !('syscall' in error)) return false;
  return error.syscall === 'listen' || error.syscall === 'getaddrinfo';
}
