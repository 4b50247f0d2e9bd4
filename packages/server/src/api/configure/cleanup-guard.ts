// Asks for a confirmation before `kafkaCleanup` can delete messages that no Kafka consumer can read.

import { countUnrecordedMessages } from '@queen-ts/engine';
import { BrokerError, isJsonObject, quoted, readBoolean, readDocument } from '@queen-ts/protocol';
import type { ConfigureCommand } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import { readState } from '../control.ts';

/** Throws if the command puts such messages at risk, and its body lacks `force`. */
export async function refuseUnconfirmedCleanup(
  edge: Edge,
  command: ConfigureCommand,
  body: Uint8Array,
): Promise<void> {
  const { kafkaCleanup, kafkaPartitions } = command.options;
  if ((!kafkaCleanup && !kafkaPartitions) || isForced(body)) return;
  const count = await readState(edge, (view) => countUnrecordedMessages(view, command), 'leader');
  if (count === 0) return;
  throw new BrokerError(
    'bad_request',
    `kafkaCleanup can delete ${count} message${count === 1 ? '' : 's'} of queue ${quoted(command.queue)} from before ` +
      'its oldest Kafka record: confirm that with "force": true, or with --yes on the command line',
  );
}

function isForced(body: Uint8Array): boolean {
  const document = readDocument(body);
  return (
    document.ok && isJsonObject(document.value) && readBoolean(document.value['force']) === true
  );
}
