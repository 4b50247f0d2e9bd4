import { ByteWriter } from '@queen-ts/base';
import { forAll } from '@queen-ts/base/testing/generators';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { SINCE_VERSION } from '../../features/cluster-version/table.ts';
import { CLUSTER_VERSION_MAX } from '../../index.ts';
import { REMEMBERED } from '../../testing/remembered.ts';
import { readOutcome, writeOutcome } from './outcome-codec.ts';

function repeated({ command, outcome }, isSameCommand, clusterVersion = CLUSTER_VERSION_MAX) {
  const writer = new ByteWriter();
  expect(writeOutcome(writer, outcome, { command, isSameCommand, clusterVersion })).toBe(true);
  // The repeat of a client has other minted ids.
  const again = (it) => (it?.kind === 'push' ? { ...it, idBase: [9, 9, 9, 9] } : it);
  const repeat = isSameCommand ? command : again({ ...command, push: again(command.push) });
  return readOutcome(writer.written(), repeat);
}

const { pop, ...others } = REMEMBERED;

test.each(Object.keys(others))('a repeated request gets the first outcome: %s', async (kind) => {
  await forAll(fc.tuple(others[kind], fc.boolean()), ([request, isSameCommand]) => {
    expect(repeated(request, isSameCommand)).toEqual(request.outcome);
  });
});

test('a repeated push with links gets the first outcome', async () => {
  // Only a transaction has links, and it has no failed items.
  const stored = others.push.filter(({ outcome }) => outcome.errors === undefined);
  await forAll(stored, ({ command, outcome }) => {
    expect(repeated({ command: { ...command, links: [] }, outcome }, false)).toEqual(outcome);
  });
});

test('a repeated pop gets the first outcome, as far as the cluster version stores it', async () => {
  await forAll(
    fc.tuple(pop, fc.integer({ min: 1, max: CLUSTER_VERSION_MAX })),
    ([request, version]) => {
      const claims = request.outcome.claims.map((claim) => ({
        ...claim,
        ...(version >= SINCE_VERSION.erasableResults && { partition: '' }),
        ...(version < SINCE_VERSION.compactJobs && { jobs: undefined }),
      }));
      expect(repeated(request, true, version)).toEqual({ ...request.outcome, claims });
    },
  );
});
