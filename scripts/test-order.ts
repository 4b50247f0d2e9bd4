// The order in which test files start. Vitest goes project by project, and in a fresh clone it knows
// no durations, so a slow file could start last and run while the other workers are idle.

import { BaseSequencer } from 'vitest/node';
import type { TestSpecification } from 'vitest/node';
import { PROJECTS } from './test-files.ts';
import type { TestFile } from './test-files.ts';

/** Files that start before the others of their group, in this order. */
export const FIRST_FILES: readonly string[] = [
  'test/conformance/conformance.test.ts',
  'packages/engine/src/neighbours.test.ts',
  'test/fuzz/limits-alone.long.test.ts',
  'test/fuzz/limits.long.test.ts',
  'test/e2e/package/fresh-clone.long.test.ts',
  'test/e2e/package/machines.long.test.ts',
  'test/e2e/package/toolchains.long.test.ts',
  'test/upgrade/conversion.long.test.ts',
  'test/upgrade/frozen.long.test.ts',
  'test/upgrade/recorded-state.long.test.ts',
  'test/integration/disk-space.long.test.ts',
  'test/integration/guides.long.test.ts',
  'bench/tools.long.test.ts',
  'test/checklist/exceptions.long.test.ts',
  'test/upgrade/frozen.test.ts',
  'test/simulation/seed-range.test.ts',
  'test/simulation/mutants.long.test.ts',
  'test/model/model.test.ts',

  // The chaos run takes one of the two cluster workers for four minutes. The files that run beside it
  // mostly wait, and assert neither a pause in service nor a stable leader.
  'test/e2e/cluster/chaos.long.test.ts',
  'test/upgrade/rolling.long.test.ts',
  'test/e2e/cluster/standby/kills.long.test.ts',
  'test/upgrade/sdk.long.test.ts',
  'test/e2e/cluster/backup/delete-during-backup.long.test.ts',
  'test/e2e/cluster/starting.long.test.ts',
  'test/e2e/cluster/ephemeral.long.test.ts',
  'test/e2e/cluster/cli.long.test.ts',
  'test/e2e/cluster/tls.long.test.ts',
  'test/e2e/cluster/disk-gate.long.test.ts',
  // The longest of the rest.
  'test/e2e/console/console.long.test.ts',
  'test/e2e/cluster/backup/continuous.long.test.ts',
  'test/e2e/cluster/snapshot.long.test.ts',
];

/**
 * Returns a sequencer with Vitest's order, in which {@link FIRST_FILES} lead their project. Projects are not mixed, because
 * Vitest ends a worker when the next file is of another one. It also sets each file's name pattern, for which Vitest has no option.
 */
export function sequencerOf(files: readonly TestFile[]): typeof BaseSequencer {
  return class extends BaseSequencer {
    override async sort(specifications: TestSpecification[]): Promise<TestSpecification[]> {
      for (const specification of specifications) {
        const file = files.find(({ path }) => specification.moduleId.endsWith(`/${path}`));
        const testNamePattern = this.ctx.config.testNamePattern ?? file?.namePattern;
        Object.assign(specification, { testNamePattern });
      }
      return (await super.sort(specifications)).toSorted(
        (a, b) => projectRankOf(a) - projectRankOf(b) || rankOf(a) - rankOf(b),
      );
    }
  };
}

function projectRankOf({ project }: TestSpecification): number {
  return PROJECTS.findIndex((name) => name === project.name);
}

function rankOf({ moduleId }: TestSpecification): number {
  const position = FIRST_FILES.findIndex((path) => moduleId.endsWith(`/${path}`));
  return position < 0 ? FIRST_FILES.length : position;
}
