// `npm run bench:page` fills the tables and the chart of the performance pages from the results file.

import { readFileSync, writeFileSync } from 'node:fs';
import { readResults } from '../runner/results.ts';
import { readToolOptions } from '../tool-options.ts';
import { CHART, drawChart, fillPage, PAGES } from './tables.ts';

readToolOptions('npm run bench:page -- (no options)', {});
for (const page of PAGES) writeFileSync(page, fillPage(readFileSync(page, 'utf8'), readResults()));
writeFileSync(CHART, drawChart(readResults()));
