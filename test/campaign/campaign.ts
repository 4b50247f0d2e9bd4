// Divides a campaign's time among its parts, and reports what ran and what failed.

import { textTable } from '@queen-ts/bench/text-table';
import { commandText } from './parts.ts';
import type { Command, Part } from './parts.ts';

const MS_PER_MINUTE = 60_000;

/** How a command ended. */
export interface Ending {
  readonly isGreen: boolean;
  readonly elapsedMs: number;
  /** The file that holds its output. Only a failure keeps one. */
  readonly logFile?: string;
}

/** One run of a part. */
export interface Run extends Ending {
  readonly part: Part;
  readonly command: Command;
}

/** The inputs of {@link runCampaign}. */
export interface Campaign {
  readonly parts: readonly Part[];
  readonly minutes: number;
  readonly nextSeed: () => number;
  /** Resolves with undefined if the user has ended the campaign. */
  readonly execute: (command: Command) => Promise<Ending | undefined>;
  readonly onRun: (run: Run) => void;
}

/** Runs the part that is furthest behind its share, until the time is used up and every part has run. The last run is not cut short. */
export async function runCampaign(campaign: Campaign): Promise<Run[]> {
  const runs: Run[] = [];
  const share = (part: Part): number => minutesOf(runsOf(part, runs)) / part.weight;
  while (minutesOf(runs) < campaign.minutes || runs.length < campaign.parts.length) {
    const part = campaign.parts.reduce((best, it) => (share(it) < share(best) ? it : best));
    const command = part.command(campaign.nextSeed());
    const ending = await campaign.execute(command);
    if (ending === undefined) break;
    runs.push({ ...ending, part, command });
    campaign.onRun(runs.at(-1)!);
  }
  return runs;
}

/** Returns a table of the parts, and for each failure the command that repeats it. */
export function reportOf(parts: readonly Part[], runs: readonly Run[]): string {
  const row = (name: string, own: readonly Run[]): string[] => [
    name,
    `${own.length}`,
    minutesOf(own).toFixed(1),
    `${own.filter(({ isGreen }) => !isGreen).length}`,
  ];
  const rows = [...parts.map((part) => row(part.name, runsOf(part, runs))), row('all', runs)];
  const failures = runs
    .filter(({ isGreen }) => !isGreen)
    .map(
      ({ part, command, logFile }) =>
        `${part.name} failed, see ${logFile}\n  ${commandText(command)}`,
    );
  return [textTable(['part', 'runs', 'minutes', 'failed'], rows), ...failures].join('\n\n');
}

function runsOf(part: Part, runs: readonly Run[]): Run[] {
  return runs.filter((run) => run.part === part);
}

function minutesOf(runs: readonly Run[]): number {
  return runs.reduce((sum, { elapsedMs }) => sum + elapsedMs, 0) / MS_PER_MINUTE;
}
