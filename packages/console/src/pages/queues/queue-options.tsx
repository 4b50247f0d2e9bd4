// The options of a queue, each with its meaning, and the dialog that changes one.

import type { Queen, QueueOptions } from '@queen-ts/client';
import { hasRetention, QUEUE_OPTION_ROWS as ROWS } from '@queen-ts/client/internal';
import type { QueueDetail, QueueOptionRow } from '@queen-ts/client/internal';
import { useState } from 'react';
import type { ReactNode } from 'react';
import { Action, Confirm, Subject } from '../../ui/action.tsx';
import { Field } from '../../ui/fields.tsx';
import { Card } from '../../ui/page.tsx';
import { Notice } from '../../ui/states.tsx';
import { Table } from '../../ui/table.tsx';
import type { Column } from '../../ui/table.tsx';
import { Text } from '../../ui/values.tsx';

type Section = QueueOptionRow['section'];

interface Option {
  readonly name: keyof QueueOptions;
  readonly meaning: string;
  /** As JSON; empty while the option is off. */
  readonly value: string;
}

/** The tab. */
export function QueueOptionsTab({ detail }: { readonly detail: QueueDetail }): ReactNode {
  return (
    <>
      {!hasRetention(detail.options) && (
        <Notice tone="info" title="Retention is off">
          This queue keeps every message forever, also after it was consumed.
        </Notice>
      )}
      <Options title="Delivery" sections={['presets', 'delivery']} detail={detail} />
      <Options title="Retention and encryption" sections={['retention']} detail={detail} />
      {detail.options.kafkaPartitions !== undefined && (
        <Options title="Kafka" sections={['kafka']} detail={detail} />
      )}
    </>
  );
}

function Options(props: { title: string; sections: Section[]; detail: QueueDetail }): ReactNode {
  const { title, sections, detail } = props;
  const names = (Object.keys(ROWS) as Option['name'][]).filter((name) =>
    sections.includes(ROWS[name].section),
  );
  const rows = names.map((name) => ({
    name,
    meaning: ROWS[name].text,
    value: JSON.stringify(detail.options[name]) ?? '',
  }));
  const columns: Column<Option>[] = [
    { header: 'Option', kind: 'fixed', cell: ({ name }) => <code>{name}</code> },
    {
      header: 'Value',
      kind: 'fixed',
      cell: ({ value }) =>
        value === '' ? (
          <span className="muted">off</span>
        ) : (
          <code>
            <Text>{value}</Text>
          </code>
        ),
    },
    {
      header: 'Meaning',
      kind: 'name',
      isOptional: true,
      cell: ({ meaning }) => <span className="muted">{meaning}</span>,
    },
    {
      header: 'Actions',
      kind: 'actions',
      cell: (option) => (
        <Action label="Edit" needs="write" look="small">
          <EditDialog queue={detail.name} option={option} />
        </Action>
      ),
    },
  ];
  return (
    <Card title={title}>
      <Table label={title} columns={columns} rows={rows} rowKey={({ name }) => name} />
    </Card>
  );
}

function EditDialog(props: { queue: string; option: Option }): ReactNode {
  const { queue, option } = props;
  const mayDelete = ROWS[option.name].mayRemove === true;
  const [text, setText] = useState(option.value);
  const run = async (client: Queen): Promise<string> => {
    const { options } = await client
      .queue(queue)
      .config({ [option.name]: parseValue(text) })
      .create();
    return `${option.name} of ${queue} is ${JSON.stringify(options[option.name]) ?? 'off'}.`;
  };
  return (
    <Confirm title="Change option" verb="Save" isDestructive={mayDelete} run={run}>
      <p>
        This changes <Subject>{queue}</Subject> at once.
        {mayDelete && ' Messages that the new rule covers are removed for good.'}
      </p>
      <Field
        label={option.name}
        hint={`${option.meaning} Leave it empty for the default.`}
        value={text}
        onChange={setText}
      />
    </Confirm>
  );
}

function parseValue(text: string): unknown {
  if (text.trim() === '') return null;
  try {
    return JSON.parse(text);
  } catch {
    // A bare word is a text. The broker says so if the option takes none.
    return text;
  }
}
