import { describe, expect, test } from 'vitest';
import { positiveNumber, readCommandLine, wholeNumber } from './tool-options.ts';

const OPTIONS = {
  runs: { type: 'string', default: '3', what: 'rounds' },
  json: { type: 'string', what: 'file for the figures' },
  quick: { type: 'boolean', what: 'no figures' },
  measure: { type: 'string', what: 'a scenario', isInternal: true },
} as const;

const read = (...argv: string[]) =>
  readCommandLine(argv, 'npm run x -- [options]', OPTIONS, ({ runs, ...rest }) => {
    return { ...rest, runs: wholeNumber('runs', runs, 1) };
  });

describe('readCommandLine', () => {
  test('takes what is given, and defaults', () => {
    expect(read('--json=a.json')).toEqual({ kind: 'run', options: { runs: 3, json: 'a.json' } });
    expect(read('--runs', '5', '--quick')).toEqual({
      kind: 'run',
      options: { runs: 5, quick: true },
    });
  });

  test('shows every option but internal ones for --help, whatever else is there', () => {
    const text = [
      'npm run x -- [options]',
      '',
      '  --runs   rounds (3)',
      '  --json   file for the figures',
      '  --quick  no figures',
    ].join('\n');
    for (const argv of [['--help'], ['-h'], ['--wrong', '--help']]) {
      expect(read(...argv)).toEqual({ kind: 'exit', code: 0, text });
    }
  });

  test.each([
    [['--rnus', '5'], /^Unknown option '--rnus' /],
    [['5'], /Unexpected argument '5'/],
    [['--json'], /'--json <value>' argument missing/],
    [['--runs=0'], /^--runs wants a whole number from 1, not "0"/],
    [['--runs='], /^--runs wants a whole number from 1, not ""/],
    [['--runs=many'], /not "many"/],
  ])('refuses %j with one line', (argv, reason) => {
    const line = read(...argv);
    expect(line).toMatchObject({ kind: 'exit', code: 2 });
    if (line.kind !== 'exit') return;
    expect(line.text).toMatch(reason);
    expect(line.text).not.toContain('\n');
    expect(line.text).toMatch(/\(--help shows the options\)$/);
  });
});

test('a positive number may be a fraction', () => {
  expect(positiveNumber('minutes', '0.5')).toBe(0.5);
  for (const text of ['0', '-1', '', 'long']) {
    expect(() => positiveNumber('minutes', text)).toThrow(/^--minutes wants a number above 0/);
  }
});
