// A user's project in a temporary directory. Its commands run with the machine's own Node and npm, not
// with those of this checkout.

import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { cp, mkdir, mkdtemp, realpath, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { builtOnce } from '../../support/built-once.ts';
import { eventually } from '../../support/eventually.ts';
import { outputOf } from '../../support/output-of.ts';

/** The root of this checkout. */
export const ROOT = join(import.meta.dirname, '../../..');

/** For a hook that packs and installs. */
export const INSTALL_MS_MAX = 900_000;

const START_MS_MAX = 60_000;

/** What npm tells the scripts that it runs. Its configuration, such as the registry, stays. */
const SCRIPT_VARIABLE =
  /^(npm_(?!config_)|npm_config_(local_)?prefix$|INIT_CWD$|NODE(_ENV|_OPTIONS)?$|QUEEN_|PORT$)/;

/** The environment of a shell on this machine. */
const MACHINE_ENV = {
  ...Object.fromEntries(Object.entries(process.env).filter(([key]) => !SCRIPT_VARIABLE.test(key))),
  PATH: (process.env['PATH'] ?? '')
    .split(delimiter)
    .filter((folder) => !folder.includes('node_modules'))
    .join(delimiter),
  npm_config_audit: 'false',
  npm_config_fund: 'false',
  npm_config_prefer_offline: 'true',
  npm_config_update_notifier: 'false',
};

/** Returns a folder that `build` has filled, and that the test files of this run share. */
function oncePerRun(name: string, build: (folder: string) => Promise<unknown>): Promise<string> {
  return builtOnce(join(process.env['QUEEN_TEST_RUN_FOLDER']!, name), build);
}

/** A command that was started. */
export interface Started {
  readonly child: ChildProcess;
  readonly output: { readonly stdout: string; readonly stderr: string };
  /** The exit code, once the command and all its descendants have closed their output. */
  readonly ended: Promise<number | null>;
}

interface RunOptions {
  readonly cwd?: string;
  readonly env?: Readonly<Record<string, string>>;
}

/** An empty directory, and the processes that run in it. */
export class Project {
  /** For files that do not belong into the project, such as tarballs. */
  readonly scratch: string;
  readonly path: string;
  readonly #running = new Set<Started>();

  private constructor(scratch: string) {
    this.scratch = scratch;
    this.path = join(scratch, 'project');
  }

  static async create(): Promise<Project> {
    const project = new Project(await realpath(await mkdtemp(join(tmpdir(), 'queen-ts-package-'))));
    await mkdir(project.path);
    return project;
  }

  /** Starts a command in a process group of its own, which `dispose` kills. */
  start([command, ...args]: readonly [string, ...string[]], options: RunOptions = {}): Started {
    const child = spawn(command, args, {
      cwd: options.cwd ?? this.path,
      // Only the first build of a project compiles.
      env: { ...MACHINE_ENV, TURBO_CACHE_DIR: join(this.scratch, 'turbo'), ...options.env },
      stdio: ['ignore', 'pipe', 'pipe'],
      detached: true,
    });
    const ended = new Promise<number | null>((resolve, reject) => {
      child.once('error', reject).once('close', (code) => {
        this.#running.delete(started);
        resolve(code);
      });
    });
    const started: Started = { child, output: outputOf(child), ended };
    this.#running.add(started);
    return started;
  }

  /** Returns the standard output of a command. Throws with all its output unless it exits with 0. */
  async run(command: readonly [string, ...string[]], options: RunOptions = {}): Promise<string> {
    const { output, ended } = this.start(command, options);
    const code = await ended;
    if (code === 0) return output.stdout;
    throw new Error(`${command.join(' ')} exited with ${code}:\n${output.stdout}${output.stderr}`);
  }

  /** Starts a broker on a free loopback port, and waits until it serves. */
  async serve(
    command: readonly [string, ...string[]],
    env: RunOptions['env'] = {},
  ): Promise<Started & { readonly url: string }> {
    const dir = await mkdtemp(join(this.scratch, 'data-'));
    const defaults = {
      PORT: '0',
      QUEEN_BIND_ADDR: '127.0.0.1',
      QUEEN_RAFT_DIR: dir,
    };
    const started = this.start(command, { env: { ...defaults, ...env } });
    const { output } = started;
    const findUrl = (): string => {
      const url = /listening on +(\S+)\n/.exec(output.stdout)?.[1];
      if (url === undefined) throw new Error(output.stdout + output.stderr);
      return url;
    };
    return { ...started, url: await eventually('the broker serves', findUrl, START_MS_MAX) };
  }

  /** Runs `npm pack` with `args` in `cwd`, and returns the path of the tarball. */
  async pack(cwd: string, args: readonly string[] = []): Promise<string> {
    const command = ['npm', 'pack', '--json', '--pack-destination', this.scratch, ...args] as const;
    const [{ filename }] = JSON.parse(await this.run(command, { cwd }));
    return join(this.scratch, filename);
  }

  /** Returns the path of this checkout's tarball. A run packs it once. */
  async tarball(): Promise<string> {
    const name = 'queen-ts.tgz';
    const pack = async (folder: string): Promise<void> =>
      cp(await this.pack(ROOT), join(folder, name));
    return join(await oncePerRun('tarball', pack), name);
  }

  /** Copies the user's programs of `programs/` into the project. */
  async addPrograms(): Promise<void> {
    await cp(join(import.meta.dirname, 'programs'), this.path, { recursive: true });
  }

  /** Installs a package. `--prefix` keeps npm from looking for a project further up. */
  async install(spec: string): Promise<void> {
    await this.run(['npm', 'install', '--prefix', this.path, spec]);
  }

  async dispose(): Promise<void> {
    for (const { child, ended } of this.#running) {
      if (child.pid === undefined) continue;
      process.kill(-child.pid, 'SIGKILL');
      await ended;
    }
    await rm(this.scratch, { recursive: true, force: true });
  }
}
