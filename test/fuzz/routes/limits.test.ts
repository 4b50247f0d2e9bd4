import { expect, it } from 'vitest';
import { limitBody, limitTarget } from './limits.ts';

it.each(['true', 'True', '1', '%31', '+yes'])('reads %s as true in a query', (value) => {
  expect(limitTarget(`/pop?wait=${value}`)).toBe(`/pop?timeout=200&wait=${value}`);
  expect(limitTarget(`/promote?force=${value}`)).toBe(`/promote?force=false&force=${value}`);
});

it.each(['', 'timeoutMs=1e4', 'timeoutMs=%2B5000'])(
  'limits a membership change with "%s"',
  (query) => {
    expect(limitTarget(`/system/raft/x?${query}`)).toBe(`/system/raft/x?timeoutMs=200&${query}`);
  },
);

it.each(['/pop??', '/pop?wait=0&timeout=%zz', '/system/raft/x?timeoutMs=null'])(
  'keeps %s',
  (target) => {
    expect(limitTarget(target)).toBe(target);
  },
);

it.each([
  ['{"maxWaitMs":1e400}', '{"maxWaitMs":200}'],
  ['{"maxWaitMs":"30000"}', '{"maxWaitMs":"200"}'],
  ['{"maxWaitMs":-1,"force":null', '{"maxWaitMs":-1,"force":null'],
  ['{"\\u0066orce":1,"force":true}', '{"\\u0066orce":false,"force":false}'],
])('limits the body %s', (body, limited) => {
  expect(limitBody(body)).toBe(limited);
});
