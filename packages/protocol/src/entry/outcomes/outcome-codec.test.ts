import { ByteWriter } from '@queen-ts/base';
import { forAll } from '@queen-ts/base/testing/generators';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { REMEMBERED } from '../../testing/remembered.ts';
import { readOutcome, writeOutcome } from './outcome-codec.ts';

function repeated({ command, outcome }, isSameCommand) {
  const writer = new ByteWriter();
  expect(writeOutcome(writer, outcome, { command, isSameCommand })).toBe(true);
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

test('a repeated pop gets the first outcome, without the names of its partitions', async () => {
  await forAll(pop, (request) => {
    const claims = request.outcome.claims.map((claim) => ({ ...claim, partition: '' }));
    expect(repeated(request, true)).toEqual({ ...request.outcome, claims });
  });
});
