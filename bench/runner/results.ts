// The results file: the figures that the manual shows, with the run that each came from.

import { readFileSync, writeFileSync } from 'node:fs';
import { availableParallelism, cpus, totalmem } from 'node:os';
import { join } from 'node:path';
import type { Figure } from './figure.ts';
import { ROOT } from './stage.ts';

/** The path of the results file. */
const RESULTS_FILE = join(ROOT, 'bench/results.json');

/** The figures of one run that no later run has replaced. */
export interface SavedRun {
  readonly version: string;
  readonly machine: string;
  /** How the figures came about, such as `medians of 3 rounds`. */
  readonly method: string;
  readonly flags: string;
  readonly figures: Readonly<Record<string, number>>;
}

/** Saved runs by benchmark. */
export type Results = Readonly<Record<string, readonly SavedRun[]>>;

/** Describes this machine in one line. */
export function machineText(): string {
  const memory = `${Math.round(totalmem() / 2 ** 30)} GiB`;
  return `${availableParallelism()} cores of ${cpus()[0]?.model}, ${memory}, Node.js ${process.versions.node}`;
}

/** Reads the results file. */
export function readResults(): Results {
  return JSON.parse(readFileSync(RESULTS_FILE, 'utf8')) as Results;
}

/** Adds a run, whose figures replace those of the same name in the benchmark's earlier runs. */
export function mergeRun(results: Results, benchmark: string, run: SavedRun): Results {
  const earlier = (results[benchmark] ?? []).flatMap((it) => {
    const kept = Object.entries(it.figures).filter(([name]) => !(name in run.figures));
    return kept.length === 0 ? [] : [{ ...it, figures: Object.fromEntries(kept) }];
  });
  return { ...results, [benchmark]: [...earlier, run] };
}

/** Merges figures into the results file. */
export function saveFigures(benchmark: string, flags: string, all: readonly Figure[]): void {
  const figures = all.filter(({ measured }) => Number.isFinite(measured));
  if (figures.length === 0) return;
  // Between releases, package.json still has the previous version.
  const changelog = readFileSync(join(ROOT, 'CHANGELOG.md'), 'utf8');
  const numbered = /^## (\d.+)$/m.exec(changelog)![1]!;
  const version = /^## Unreleased$/m.test(changelog) ? `${numbered}+unreleased` : numbered;
  const rounds = Math.max(...figures.map((it) => it.rounds.length));
  const results = mergeRun(readResults(), benchmark, {
    version,
    machine: machineText(),
    method: rounds === 1 ? 'one run' : `medians of ${rounds} rounds`,
    flags,
    figures: Object.fromEntries(figures.map((it) => [it.name, Number(it.measured.toPrecision(3))])),
  });
  writeFileSync(RESULTS_FILE, `${JSON.stringify(results, undefined, 2)}\n`);
}

/** Writes the file of `--json`. Its fields are a released interface. */
export function writeFigures(file: string, all: readonly Figure[], details: object = {}): void {
  const figures = all.map(({ target, ...figure }) => {
    const unit = /\(([^()]*)\)$/.exec(figure.name)?.[1] ?? '';
    return {
      ...figure,
      bar: target,
      unit,
      note: figure.rounds.map((it) => it.toPrecision(3)).join(', '),
    };
  });
  writeFileSync(
    file,
    `${JSON.stringify({ machine: machineText(), ...details, figures }, undefined, 2)}\n`,
  );
}
