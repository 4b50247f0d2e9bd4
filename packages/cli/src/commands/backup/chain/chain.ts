// The files of a continuous backup (docs/internals/format/backup.md). A chain is a folder with full backups and an
// unbroken series of increments. The names of its files tell what can be restored.

import { parseRecord } from './pieces.ts';
import type { BackupTarget } from './target.ts';

const TIME = String.raw`\d{8}T\d{9}Z`;
const CHAIN = new RegExp(`^(${TIME}-([0-9a-f-]{36}))/((?:full|log|merged|end)[^/]*)$`);
const FULL = new RegExp(String.raw`^(full-(\d+)-(${TIME}))\.(json|\d+)$`);
const LOG = new RegExp(String.raw`^(?:log|merged)-(\d+)-(\d+)-(${TIME})\.(gz|\d+)$`);
const END = new RegExp(String.raw`^end-(\d+)-(${TIME})-(\d+)$`);

/** Release 0.3.0 rewrote this file instead of writing end markers. */
const LEGACY_END = 'end.json';

/** The last entry of a chain, and the moment up to which it is complete. */
export interface ChainEnd {
  readonly index: number;
  readonly term: number;
  readonly untilMs: number;
}

/** A backup in parts. The file `<name>.json` lists them, and is written last. */
export interface Full {
  readonly name: string;
  readonly index: number;
  /** It holds no entry after this moment. */
  readonly atMs: number;
  isComplete: boolean;
  readonly files: string[];
}

/** The entries in (afterIndex, lastIndex], and the moment up to which they make the chain complete. */
export interface LogRange {
  readonly afterIndex: number;
  readonly lastIndex: number;
  readonly untilMs: number;
}

/** A file with `count` consecutive increments. */
export interface LogFile extends LogRange {
  readonly name: string;
  readonly count: number;
  readonly sizeBytes: number;
}

/** What a listing shows of a chain. The lists are in the order of the log. */
export interface Chain {
  readonly name: string;
  readonly clusterId: string;
  readonly fulls: Full[];
  readonly logs: LogFile[];
  /** The last of these files says how far the chain reaches, so that a missing last increment is noticed. */
  readonly endFiles: string[];
  readonly sizes: Map<string, number>;
  /** Undefined if its file is missing or damaged. */
  end: ChainEnd | undefined;
}

/** The names of new files. Their order is that of the log. */
export const nameOf = {
  /** It sorts after the chain `previous`, even if that was named by a clock that was ahead. */
  chain: (atMs: number, clusterId: string, previous?: string): string => {
    const leastMs = previous === undefined ? 0 : msOf(previous.split('-')[0]!) + 1;
    return `${timeText(Math.max(atMs, leastMs))}-${clusterId}`;
  },
  full: (chain: string, index: number, atMs: number): string =>
    `${chain}/full-${indexText(index)}-${timeText(atMs)}`,
  part: (full: string, number: number): string => `${full}.${String(number).padStart(7, '0')}`,
  // `merged` sorts after `log`, so a listing in pages that misses a removed increment shows the file that replaced it.
  log: (chain: string, { afterIndex, lastIndex, untilMs }: LogRange, count = 1): string => {
    const range = `${indexText(afterIndex)}-${indexText(lastIndex)}-${timeText(untilMs)}`;
    return count === 1 ? `${chain}/log-${range}.gz` : `${chain}/merged-${range}.${count}`;
  },
  end: (chain: string, { index, term, untilMs }: ChainEnd): string =>
    `${chain}/end-${indexText(index)}-${timeText(untilMs)}-${term}`,
};

/** The chains of a target, oldest first. Other files are ignored. */
export async function readChains(target: BackupTarget): Promise<Chain[]> {
  const chains = chainsOf(await target.list());
  for (const chain of chains) {
    if (chain.endFiles.length > 0)
      chain.end ??= parseRecord<ChainEnd>(await target.read(`${chain.name}/${LEGACY_END}`));
  }
  if (chains.every(reachesEnd)) return chains;
  // A running backup may have added files during the listing. A second listing has all entries up to the ends of the first.
  return chainsOf(await target.list()).map((it) => ({
    ...it,
    end: chains.find(({ name }) => name === it.name)?.end ?? it.end,
  }));
}

function reachesEnd({ end, fulls, logs }: Chain): boolean {
  if (end === undefined) return false;
  return fulls.some((it) => it.index >= end.index) || logs.some((it) => it.lastIndex >= end.index);
}

function chainsOf(sizes: ReadonlyMap<string, number>): Chain[] {
  const chains: Chain[] = [];
  for (const path of [...sizes.keys()].sort()) {
    const [, name, clusterId = '', file = ''] = CHAIN.exec(path) ?? [];
    if (name === undefined) continue;
    if (chains.at(-1)?.name !== name)
      chains.push({
        name,
        clusterId,
        fulls: [],
        logs: [],
        endFiles: [],
        sizes: new Map(),
        end: undefined,
      });
    chains.at(-1)!.sizes.set(path, sizes.get(path)!);
    addFile(chains.at(-1)!, path, file);
  }
  for (const { logs } of chains)
    logs.sort((a, b) => a.afterIndex - b.afterIndex || b.lastIndex - a.lastIndex);
  return chains;
}

function addFile(chain: Chain, path: string, file: string): void {
  const [, after, last, until, suffix] = LOG.exec(file) ?? [];
  const [, index, at, term] = END.exec(file) ?? [];
  if (until !== undefined) {
    chain.logs.push({
      name: path,
      afterIndex: Number(after),
      lastIndex: Number(last),
      untilMs: msOf(until),
      count: suffix === 'gz' ? 1 : Number(suffix),
      sizeBytes: chain.sizes.get(path)!,
    });
  } else if (at !== undefined) {
    chain.end = { index: Number(index), term: Number(term), untilMs: msOf(at) };
    chain.endFiles.push(path);
  } else if (file === LEGACY_END) chain.endFiles.unshift(path);
  else addToFull(chain, path, file);
}

function addToFull({ name: chain, fulls }: Chain, path: string, file: string): void {
  const [, stem, index, at, suffix] = FULL.exec(file) ?? [];
  if (at === undefined) return;
  const name = `${chain}/${stem}`;
  if (fulls.at(-1)?.name !== name)
    fulls.push({ name, index: Number(index), atMs: msOf(at), isComplete: false, files: [] });
  fulls.at(-1)!.isComplete ||= suffix === 'json';
  // The list of parts sorts last, and must be removed first.
  fulls.at(-1)!.files.unshift(path);
}

function indexText(index: number): string {
  return String(index).padStart(16, '0');
}

function timeText(ms: number): string {
  return new Date(ms).toISOString().replaceAll(/[-:.]/g, '');
}

function msOf(text: string): number {
  return Date.parse(text.replace(/(....)(..)(..T..)(..)(..)/, '$1-$2-$3:$4:$5.'));
}
