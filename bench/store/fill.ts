// Data directories with a backlog of the entity load. Filling takes minutes, so each turn works on a copy.

import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Traffic } from '../load/traffic.ts';
import { loadOn } from '../runner/loads.ts';
import type { Stage } from '../runner/stage.ts';
import { times } from '../runner/timing.ts';
import { pushUntil } from '../runner/traffic.ts';
import { startNodes } from './nodes.ts';

/** The queue of every backlog. */
export const QUEUE = 'backlog';

/** What the directories hold. */
export interface Backlog {
  readonly messages: number;
  readonly partitions: number;
  readonly keys?: number;
  readonly nodes: number;
  readonly queueOptions: Readonly<Record<string, number | boolean>>;
}

/** Where backlogs are kept, and how they are made. */
export interface Filling {
  readonly folder: string;
  /** How long the nodes run after the last push. */
  readonly restSeconds: number;
}

/** Returns a synced copy of each member's directory. It fills the originals unless the folder has them. */
export async function copyBacklog(
  stage: Stage,
  backlog: Backlog,
  filling: Filling,
): Promise<string[]> {
  const { queueOptions, ...sizes } = backlog;
  const name = Object.entries({ ...sizes, ...queueOptions })
    .flat()
    .join('-');
  const folder = join(filling.folder, stage.isOwnBuild ? 'own' : 'other', name);
  const originals = times(backlog.nodes, (i) => join(folder, String(i + 1)));
  if (!existsSync(join(folder, 'complete'))) {
    rmSync(folder, { recursive: true, force: true });
    for (const path of originals) mkdirSync(path, { recursive: true });
    await fill(stage, originals, backlog, filling);
    writeFileSync(join(folder, 'complete'), '');
  }
  return originals.map((original) => {
    const copy = stage.folder();
    cpSync(original, copy, { recursive: true });
    execFileSync('sync', ['--file-system', copy]);
    return copy;
  });
}

async function fill(
  stage: Stage,
  directories: string[],
  backlog: Backlog,
  filling: Filling,
): Promise<void> {
  const { messages, partitions, keys = 0, queueOptions: options } = backlog;
  const nodes = await startNodes(stage, directories, false);
  await stage.connect(nodes[0]!).request('POST', '/api/v1/configure', { queue: QUEUE, options });
  const traffic = new Traffic(
    loadOn(nodes, `--shape=entity --partitions=${partitions} --keys=${keys}`),
    QUEUE,
  );
  await pushUntil(traffic, (stored) => stored >= messages);
  const { errors, messages: counts } = traffic.recorder;
  if (counts.pushed < messages)
    throw new Error(`${counts.pushed} messages were stored: ${JSON.stringify(errors)}`);
  await delay(filling.restSeconds * 1000);
  for (const node of nodes) await node.stop();
}
