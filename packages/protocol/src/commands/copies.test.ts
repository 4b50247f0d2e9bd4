// The code that builds a command from another one, field by field, must keep every field.

import { ByteWriter, Slab } from '@queen-ts/base';
import { forAll } from '@queen-ts/base/testing/generators';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { readStagedBatch, writeStagedBatch } from '../features/kafka-transactions/staged-batch.ts';
import { ackOfItems, settleOfItems } from '../messaging/pop-mode/settle-request.ts';
import { partsOfPush } from '../messaging/push/push-parts.ts';
import { ACK_COMMAND, PUSH_COMMAND } from '../testing/commands.ts';
import { MINTED_TXN, PUSH_GROUP, PUSH_ITEM } from './commands.ts';

const without = (names, command) =>
  Object.fromEntries(Object.entries(command).filter(([name]) => !names.includes(name)));

/** Takes every list in `command` as a column, and keeps the items at `positions`. */
function picked(command, positions) {
  const pick = (column) => {
    const width = column.length / command.itemCount;
    const rows = Array.from(positions, (at) => [...column].slice(at * width, (at + 1) * width));
    return column.constructor.from(rows.flat());
  };
  const entries = Object.entries(command).map(([name, value]) => [
    name,
    Array.isArray(value) || ArrayBuffer.isView(value) ? pick(value) : value,
  ]);
  return { ...Object.fromEntries(entries), itemCount: positions.length };
}

const SOME_ITEMS = ACK_COMMAND.chain((ack) =>
  fc.tuple(fc.constant(ack), fc.subarray([...ack.statuses.keys()], { minLength: 1 })),
);

test('the items of an ack without receipts', async () => {
  await forAll(SOME_ITEMS, ([ack, positions]) => {
    expect(ackOfItems(ack, positions)).toEqual(picked(ack, positions));
  });
});

test('the items of an ack with receipts', async () => {
  await forAll(SOME_ITEMS, ([command, positions]) => {
    const items = positions.map((position) => ({ position, fields: [] }));
    // A receipt takes the place of the lease, and its group decides about late acks.
    const kept = without(['kind', 'leaseKinds', 'leaseIds', 'acceptsLate'], command);
    expect(settleOfItems({ command, namedGroup: command.group }, items)).toMatchObject(
      picked(kept, positions),
    );
  });
});

test('the parts of a push', async () => {
  // push-parts.test.ts follows these to the items.
  const layout = ['queues', 'body', 'text', 'itemColumns', 'groupColumns', 'order', 'idBase'];
  await forAll(fc.tuple(PUSH_COMMAND, fc.integer({ min: 1, max: 4 })), ([push, groupsMax]) => {
    for (const { command, positions } of partsOfPush(push, groupsMax))
      expect(without(layout, command)).toEqual(picked(without(layout, push), positions));
  });
});

test('a staged batch of a Kafka transaction', async () => {
  // A record has none of these.
  const unused = ['clientIds', 'delays', 'expectedOffsets', 'priorities'];
  await forAll(fc.tuple(PUSH_COMMAND, fc.nat(2), fc.nat(1023)), ([push, sealing, lane]) => {
    const { itemColumns, groupColumns } = push;
    const minted = (value, at) =>
      ({
        [PUSH_ITEM.TXN_START]: 0,
        [PUSH_ITEM.TXN_LENGTH]: MINTED_TXN,
        [PUSH_ITEM.FIRST_POSITION]: Math.floor(at / PUSH_ITEM.WIDTH),
      })[at % PUSH_ITEM.WIDTH] ?? value;
    const batch = {
      ...without(unused, push),
      queues: ['topic'],
      itemColumns: itemColumns.map(minted),
      txnHashes: push.txnHashes.map(() => 0),
      groupColumns: groupColumns.map((it, at) =>
        at % PUSH_GROUP.WIDTH === PUSH_GROUP.QUEUE ? 0 : it,
      ),
      sealings: Uint8Array.of(sealing),
      lanes: new Uint32Array(groupColumns.length / PUSH_GROUP.WIDTH).fill(lane),
    };
    const writer = new ByteWriter();
    writeStagedBatch(writer, batch, sealing);
    expect(readStagedBatch(writer.written(), { topic: 'topic', lane }, new Slab())).toEqual(batch);
  });
});
