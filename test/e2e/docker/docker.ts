// Runs the `docker` command against whatever engine it reaches, and builds the images under test.

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { LAST_RELEASE } from '../../upgrade/releases.ts';

/** The root of this checkout. */
export const ROOT = join(import.meta.dirname, '../../..');

/** The image of this checkout. */
export const IMAGE = 'queen-ts-test:current';

/** A first build installs every dependency. */
const COMMAND_MS_MAX = 900_000;

const OUTPUT_LENGTH_MAX = 2000;

const OPTIONS = { cwd: ROOT, timeout: COMMAND_MS_MAX, maxBuffer: 256 * 1024 * 1024 };

/** Resolves with the standard output. Rejects, with what it printed, unless it exits with 0. */
export async function dockerBytes(args: readonly string[], input?: Uint8Array): Promise<Buffer> {
  // Compose would prefer the caller's own settings to those of a test.
  const env = Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !/^(QUEEN|COMPOSE)_/.test(name)),
  );
  const running = promisify(execFile)('docker', args, { ...OPTIONS, env, encoding: 'buffer' });
  // A command that exits before it has read its input reports that through its exit code.
  running.child.stdin!.on('error', () => {}).end(input);
  try {
    return (await running).stdout;
  } catch (error) {
    // The classic builder reports why a step failed on standard output.
    const { message, stdout } = error as Error & { stdout?: Buffer };
    // oxlint-disable-next-line preserve-caught-error -- the cause would print both outputs as bytes
    throw new Error(`${message}${stdout?.toString().slice(-OUTPUT_LENGTH_MAX) ?? ''}`);
  }
}

/** As {@link dockerBytes}, for text. */
export async function docker(...args: string[]): Promise<string> {
  return (await dockerBytes(args)).toString().trim();
}

/** Builds `tag` from a folder with the sources. */
export async function buildImage(tag: string, folder: string, ...flags: string[]): Promise<void> {
  const file = join(folder, 'deploy/docker/Dockerfile');
  await docker('build', '--force-rm', '-f', file, '-t', tag, ...flags, folder);
}

/** Builds the image of {@link LAST_RELEASE} with its own Dockerfile, once; resolves with its tag. */
export async function releasedImage(): Promise<string> {
  const tag = `queen-ts-test:${LAST_RELEASE}`;
  if ((await docker('images', '-q', tag)) !== '') return tag;
  const options = { ...OPTIONS, encoding: 'buffer' } as const;
  const { stdout } = await promisify(execFile)('git', ['archive', LAST_RELEASE], options);
  await dockerBytes(['build', '-f', 'deploy/docker/Dockerfile', '-t', tag, '-'], stdout);
  return tag;
}
