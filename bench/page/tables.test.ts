import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { mergeRun, readResults } from '../runner/results.ts';
import { CHART, drawChart, fillPage, PAGES } from './tables.ts';

it.each(PAGES)('performance page %# shows the results file (npm run bench:page)', (url) => {
  const page = readFileSync(url, 'utf8');
  expect(fillPage(page, readResults())).toBe(page);
});

it('the chart shows the results file (npm run bench:page)', () => {
  expect(drawChart(readResults())).toBe(readFileSync(CHART, 'utf8'));
});

it('bars are in proportion within a column, and a missing figure has none', () => {
  const figures = {
    'queen: batch 1, acked (msg/s)': 500,
    'redis: batch 1, acked (msg/s)': 2000,
    'redis: batch 100, acked (msg/s)': 9000,
  };
  const chart = drawChart({
    peers: [{ version: '1', machine: 'A', method: '', flags: '', figures }],
  });
  expect(chart.match(/\d+(?=" height="16")/g)).toEqual(['35', '140', '140']);
});

it('a run replaces only its own figures, and the list of runs names both', () => {
  const [p50, p99] = ['redis: 500 msg/s, push p50 (ms)', 'redis: 500 msg/s, push p99 (ms)'];
  const old = { version: '1', machine: 'A', method: 'one run', flags: '' };
  let results = mergeRun({}, 'peers', { ...old, figures: { [p50]: 1, [p99]: 2 } });
  results = mergeRun(results, 'peers', { ...old, machine: 'B', figures: { [p50]: 3 } });
  const page = fillPage(
    '<!-- table: latency --><!-- end --><!-- table: runs --><!-- end -->',
    results,
  );
  expect(page).toMatch(/\| Redis Streams † \| +3 \| +2 \|/);
  expect(page).toMatch(/On B:\n\n- `peers` \(latency\): one run, version 1\n\nOn A:/);
});

it('a page names every version once, and marks the rows from another machine', () => {
  const run = (broker, version, machine) => {
    const figures = { [`${broker}: 500 msg/s, push p50 (ms)`]: 1 };
    return { version, machine, method: '', flags: '', figures };
  };
  const peers = [run('queen', '1', 'B'), run('sdk', '2', 'A'), run('redis', '2-dev', 'A')];
  const page = fillPage('<!-- table: origin --><!-- end --><!-- table: latency --><!-- end -->', {
    peers,
  });
  expect(page).toContain(
    'from version 1 and different commits in the development of version 2, on A.',
  );
  expect(page.match(/.*†/g)).toEqual(['| Queen TS, one node †', '†']);
  expect(page).toContain('† Measured on another machine: B.');
});

it('projects from the saved rates and thread costs, and only if none is missing', () => {
  const name = 'batch bulk, 10,000,000 partitions, prefilled cluster';
  const costs = Object.entries({ core: 0.9, log: 0.5, peer: 0.4, store: 0.3, total: 20 });
  const rates = {
    '10,000,000 partitions: leader core (1/s)': 1.3e6,
    '10,000,000 partitions: follower core (1/s)': 4e6,
    '10,000,000 partitions: log (1/s)': 1.2e6,
    '10,000,000 partitions: store (1/s)': 3e6,
    '10,000,000 partitions: leader peer (1/s)': 1.1e6,
    '10,000,000 partitions: follower peer (1/s)': 2e6,
  };
  const pageOf = (table, roles) => {
    const figures = Object.fromEntries(
      roles.flatMap((role) => costs.map(([kind, us]) => [`${name}: ${role} ${kind} (µs)`, us])),
    );
    const run = { version: '1', machine: 'A', method: 'one run', flags: '', figures };
    const results = { edge: [run], saturation: [{ ...run, figures: rates }] };
    return fillPage(`<!-- table: ${table} --><!-- end -->`, results).replaceAll(/ +/g, ' ');
  };
  expect(pageOf('threads', ['leader'])).toContain('| Ten million partitions, leader | 0.9 | 0.5 |');
  expect(pageOf('projection', ['leader'])).toContain('| Ten million partitions | 1,100,000 | | |');
  expect(pageOf('projection', ['leader', 'follower'])).toContain(
    '| Ten million partitions | 1,100,000 | 800,000 | 800,000 |',
  );
});
