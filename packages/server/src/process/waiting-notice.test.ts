// What a member that waits for its cluster says, and how often.

import type { NodeView } from '@queen-ts/cluster';
import { expect, test } from 'vitest';
import { loneNodeView } from '../testing/fake-admin.ts';
import { tellWaiting } from './waiting-notice.ts';

/** A founder of three that waits; `look` lets the time until its next look pass. */
function scene(change: Partial<NodeView> = {}, inbound = ['control']) {
  const states = new Map([1, 3, 4].map((id) => [id, 'waiting']));
  const [member] = loneNodeView().members;
  const members = [1, 2, 3, 4].map((id) => ({ ...member!, nodeId: id }));
  const view = { ...loneNodeView(), nodeId: 2, leaderId: 0, members, ...change };
  const lines: string[] = [];
  let next: (() => void) | undefined;
  const end = tellWaiting(
    {
      admin: { view: () => view },
      transport: {
        peers: () => [...states].map(([id, state]) => ({ id, control: { state }, inbound })),
      },
    },
    { info: (line: unknown) => void lines.push(String(line)) },
    (run) => {
      next = run;
      return () => (next = undefined);
    },
  );
  const look = (): void => next?.();
  return { states, lines, end, look };
}

test('it names who has not answered, once until that changes', () => {
  const { states, lines, look } = scene();
  expect(lines).toEqual([]);
  look();
  look();
  states.set(3, 'open');
  look();
  states.set(4, 'open');
  look();
  states.set(1, 'open');
  look();
  expect(lines).toEqual([
    'waiting for a leader; nodes 1, 3 and 4 have not responded yet',
    'waiting for a leader; nodes 1 and 4 have not responded yet',
    'waiting for a leader; node 1 has not responded yet',
    expect.stringMatching(/^waiting for a leader; all peers respond: /) as string,
  ]);
});

test.each<[string, Partial<NodeView>, readonly unknown[]]>([
  ['is no member', { nodeId: 5 }, [expect.stringMatching(/^waiting to be added to the cluster/)]],
  [
    'gets a snapshot',
    { leaderId: 3 },
    ['node 3 is the leader; waiting to receive the cluster state'],
  ],
  ['is refused, which was said,', { isIdentityRefused: true }, []],
])('a node that %s waits for something else', (_name, change, expected) => {
  const { lines, look } = scene(change);
  look();
  expect(lines).toEqual(expected);
});

test('it names peers that cannot reach this node', () => {
  const { states, lines, look } = scene({}, []);
  for (const id of states.keys()) states.set(id, 'open');
  look();
  expect(lines).toEqual([expect.stringContaining('nodes 1, 3 and 4 have not connected back')]);
});

test('it says nothing more once it serves', () => {
  const { lines, look, end } = scene();
  end();
  look();
  expect(lines).toEqual([]);
});
