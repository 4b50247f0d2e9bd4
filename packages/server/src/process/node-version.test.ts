import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { NODE_VERSION_MIN, nodeVersionProblem } from './node-version.ts';

test.each(['25.9.0', '24.21.0', '0.12.7'])('%s is too old', (version) => {
  expect(nodeVersionProblem(version)).toBe(`needs Node.js 26 or newer, this is ${version}`);
});

test.each(['26.0.0', '26.15.1', '100.1.0'])('%s is new enough', (version) => {
  expect(nodeVersionProblem(version)).toBeUndefined();
});

test('the package asks for the same', () => {
  const text = readFileSync(new URL('../../../../package.json', import.meta.url), 'utf8');
  const { engines } = JSON.parse(text) as { engines: { node: string } };
  expect(engines.node).toBe(`>=${NODE_VERSION_MIN}`);
});
