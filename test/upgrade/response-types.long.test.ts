// The SDK's generated response types stay interchangeable with the released ones, so programs that
// read or construct such values still compile.

import { spawnSync } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { RESPONSE_TYPES } from '../repository/openapi/response-types.ts';
import { makeDataDir } from '../support/broker-process.ts';
import { buildRelease } from './build-release.ts';
import { BUILT_RELEASES, clusterVersionOf, CURRENT, recordingsOf } from './releases.ts';

/** Hand-written types that contain generated ones. */
const DERIVED = [
  'ChangedPartitions',
  'Completeness',
  'DeadLetter',
  'FetchedPartition',
  'KvGetResult',
  'KvRow',
  'PeekedTimer',
  'QueueStats',
];

/** Types with a `WaitReason`. It has gained two values, which only a group with limits reports. */
const WITH_REASON = ['Explanation', 'GroupPartition', 'GroupPartitionPage', 'WaitReason'];

/** Types with a preset. Only a queue that was given the new one, `live`, reports it. */
const WITH_PRESET = ['ConfiguredQueue', 'QueueOptions'];

const WITHOUT = `type Without<T, Values> = T extends object
  ? { [K in keyof T]: Without<T[K], Values> }
  : Exclude<T, Values>;`;

// The first release had no SDK.
it.each(BUILT_RELEASES.filter((it) => clusterVersionOf(it) > 1))(
  'assigns every response type to that of %s, and back',
  async (commit) => {
    const surface = JSON.parse(readFileSync(join(recordingsOf(commit), 'surface.json'), 'utf8'));
    const names = [...Object.keys(RESPONSE_TYPES), ...DERIVED].filter((name) =>
      surface['@queen-ts/client exports'].includes(name),
    );
    expect(names).toContain('MemberFacts');
    const entry = (root: string, file: string) =>
      JSON.stringify(join(root, 'packages/client', file));
    const readType = (name: string) => {
      // Only a program that uses pipelines can get `children`.
      const limits = clusterVersionOf(commit) < 3 ? " | 'rate_limit' | 'inflight_limit'" : '';
      if (clusterVersionOf(commit) < 7 && WITH_REASON.includes(name))
        return `Without<New.${name}, 'children'${limits}>`;
      return clusterVersionOf(commit) === 5 && WITH_PRESET.includes(name)
        ? `Without<New.${name}, 'live'>`
        : `New.${name}`;
    };
    const program = [
      `import type * as Old from ${entry(await buildRelease(commit), 'dist/index.js')};`,
      `import type * as New from ${entry(CURRENT, 'src/index.ts')};`,
      'type Assignable<From extends To, To> = From;',
      WITHOUT,
      ...names.flatMap((name) => [
        `type Read${name} = Assignable<${readType(name)}, Old.${name}>;`,
        `type Construct${name} = Assignable<Old.${name}, New.${name}>;`,
        `type Fields${name} = Assignable<keyof Old.${name}, keyof New.${name}>;`,
      ]),
    ];
    const folder = await makeDataDir();
    onTestFinished(() => rmSync(folder, { recursive: true }));
    writeFileSync(join(folder, 'program.mts'), program.join('\n'));
    const config = {
      extends: join(CURRENT, 'tsconfig.json'),
      compilerOptions: { typeRoots: [join(CURRENT, 'node_modules/@types')] },
      include: ['program.mts'],
    };
    writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify(config));
    const tsc = [join(CURRENT, 'node_modules/typescript/bin/tsc'), '-p', folder];
    expect(spawnSync(process.execPath, tsc, { encoding: 'utf8' })).toMatchObject({
      status: 0,
      stdout: '',
    });
  },
);
