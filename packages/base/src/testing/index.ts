// What the tests of every package share.

export { caseCount } from './case-count.ts';
export { reservePort } from './ports.ts';
