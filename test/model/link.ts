// Links a message on an engine, in the steps of the node that receives the request.

import { completed, readLinkSources, withOriginals } from '@queen-ts/engine';
import { pushCommand } from '@queen-ts/engine/testing';
import type { EngineDriver, Popped } from '@queen-ts/engine/testing';
import { PUSH_STATUS, StoredMessages, withLinkedMessages } from '@queen-ts/protocol';

/** Returns whether the link was stored. */
export function link(
  driver: EngineDriver,
  { partitionNumber: from, offset, id }: Popped['messages'][number],
  to: { readonly queue: string; readonly partition?: string },
): boolean {
  const view = driver.engine.view(driver.nowUs);
  const links = [{ position: 0, from, offset, transactionId: id, group: '' }];
  const stored = new StoredMessages(driver.payloads);
  const found = completed(readLinkSources(view, links)).map(
    (it) => it && { ...it, message: stored.read(it.spans[0]!, it.number) },
  );
  const empty = pushCommand([{ ...to, id }], { idBase: driver.mintId(), hashKey: driver.hashKey });
  const push = completed(
    withOriginals(view, withLinkedMessages({ ...empty, links }, found), found),
  );
  const outcome = driver.plan({
    kind: 'transaction',
    transactionId: driver.mintId(),
    acks: [],
    push,
  });
  return outcome.kind === 'transaction' && outcome.push?.statuses[0] === PUSH_STATUS.QUEUED;
}
