import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { FIRST_FILES } from './test-order.ts';

it('names only files that exist', () => {
  expect(FIRST_FILES.filter((path) => !existsSync(join(import.meta.dirname, '..', path)))).toEqual(
    [],
  );
});
