import { expect, it } from 'vitest';
import { readOptions } from './options.ts';

it('loads with what makes sense when nothing is said', () => {
  expect(readOptions([])).toMatchObject({ batch: 100, rate: 0, queues: 1, ack: 'batch', pids: [] });
});

it.each([
  ['--queues=3 --partitions=2', '--queues wants a partition for each queue'],
  ['--batch=10 --push-partitions=3', '--push-partitions wants a divisor of --batch'],
  ['--batch=10 --push-partitions=10 --partitions=39', '--push-partitions wants as many partitions'],
  ['--hot=10', '--hot wants a percentage up to 99, and a --rate'],
  ['--hot=10 --rate=5 --producers=1', '--hot wants two producers and two partitions'],
  ['--ack=transaction --groups=2', '--ack=transaction wants one group and one queue'],
  ['--ack=transaction --consumers=0', '--ack=transaction wants consumers'],
  ['--slow-consumers=5', '--slow-consumers are some of the --consumers'],
  ['--mode=ephemeral --queues=2', '--mode=ephemeral wants one queue'],
  ['--mode=ephemeral --dedup=on', '--mode=ephemeral has no --dedup'],
  ['--mode=ephemeral --pop-partitions=5', '--mode=ephemeral has no --pop-partitions'],
  ['--url=ftp://127.0.0.1', '--url wants members like http://127.0.0.1:6632, not ftp://'],
  ['--url=localhost:6632', '--url wants members like http://127.0.0.1:6632, not localhost'],
  ['--url=', '--url wants members like http://127.0.0.1:6632, not nothing'],
  ['--processes=2 --threads=3', '--processes have one thread each'],
  ['--prefill=yes', '--prefill wants off or on or tiny'],
  ['--size=49', '--size wants a whole number from 50'],
  ['--ack=all', '--ack wants batch or each or lease or transaction, not all'],
])('refuses %s', (options, reason) => {
  expect(() => readOptions(options.split(' '))).toThrow(reason);
});
