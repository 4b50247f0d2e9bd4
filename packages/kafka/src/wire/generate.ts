// Writes `apis/` from the message definitions of Apache Kafka (Apache-2.0): names, types, versions and defaults.
// The argument is the folder `common/message` of the unpacked `kafka-clients` jar, 4.1 or later.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** The versions that we offer, by output file and API. */
const OFFERED: Record<string, Record<string, readonly [number, number]>> = {
  connection: { ApiVersions: [0, 4], SaslHandshake: [0, 1], SaslAuthenticate: [0, 2] },
  acls: { DescribeAcls: [1, 3], CreateAcls: [1, 3], DeleteAcls: [1, 3] },
  cluster: { Metadata: [0, 12], DescribeCluster: [0, 1], FindCoordinator: [0, 4] },
  // Produce starts at 0 because older librdkafka stops compressing otherwise. Versions 0 to 2 are refused.
  records: {
    Produce: [0, 11],
    Fetch: [4, 12],
    ListOffsets: [1, 7],
    OffsetForLeaderEpoch: [2, 4],
    InitProducerId: [0, 4],
  },
  membership: {
    JoinGroup: [0, 9],
    SyncGroup: [0, 5],
    Heartbeat: [0, 4],
    LeaveGroup: [0, 5],
    DescribeGroups: [0, 5],
    ListGroups: [0, 5],
    DeleteGroups: [0, 2],
    ConsumerGroupHeartbeat: [0, 1],
    ConsumerGroupDescribe: [0, 1],
  },
  offsets: { OffsetCommit: [2, 9], OffsetFetch: [1, 9], OffsetDelete: [0, 0] },
  transactions: {
    AddPartitionsToTxn: [0, 3],
    AddOffsetsToTxn: [0, 3],
    EndTxn: [0, 3],
    TxnOffsetCommit: [0, 3],
  },
  topics: {
    CreateTopics: [2, 7],
    DeleteTopics: [1, 6],
    CreatePartitions: [0, 3],
    DeleteRecords: [0, 2],
  },
  configs: { DescribeConfigs: [1, 4], AlterConfigs: [0, 2], IncrementalAlterConfigs: [0, 1] },
};

const SCHEMA_NAMES =
  'api array BOOL BYTES field INT8 INT16 INT32 INT64 nullable STRING struct UUID';

interface FieldDefinition {
  readonly name: string;
  readonly type: string;
  readonly versions: string;
  readonly nullableVersions?: string;
  readonly default?: string | number;
  readonly tag?: number;
  readonly fields?: readonly FieldDefinition[];
}

interface MessageDefinition {
  readonly apiKey: number;
  readonly flexibleVersions: string;
  readonly commonStructs?: readonly FieldDefinition[];
  readonly fields: readonly FieldDefinition[];
}

type Range = readonly [number, number];

/** Parses `3`, `3-7`, `3+` and `none`. */
function rangeOf(text = 'none'): Range {
  if (text === 'none') return [Infinity, Infinity];
  const [from, to = from] = text.replace('+', '-Infinity').split('-').map(Number);
  return [from!, to!];
}

function structText(fields: readonly FieldDefinition[], offered: Range): string {
  const lines = fields.flatMap((definition) => {
    const [from, to] = rangeOf(definition.versions);
    if (definition.tag !== undefined || from > offered[1] || to < offered[0]) return [];
    const name = definition.name[0]!.toLowerCase() + definition.name.slice(1);
    return `${name}: ${fieldText(definition, offered)}`;
  });
  return `struct({ ${lines.join(', ')} })`;
}

function fieldText(definition: FieldDefinition, [min, max]: Range): string {
  const [from, to] = rangeOf(definition.versions);
  const present: Range = [Math.max(min, from), Math.min(max, to)];
  const scalar = definition.type.replace('[]', '').replace('records', 'bytes').toUpperCase();
  let text = definition.fields === undefined ? scalar : structText(definition.fields, present);
  if (definition.type.startsWith('[]')) text = `array(${text})`;
  const [nullableFrom] = rangeOf(definition.nullableVersions);
  if (nullableFrom <= present[1]) {
    text = `nullable(${text}${nullableFrom > present[0] ? `, ${nullableFrom}` : ''})`;
  }
  const given = String(definition.default ?? '');
  const isOwnDefault =
    !['', '0', 'false'].includes(given) && (given !== 'null' || nullableFrom <= max);
  const options = [
    ...(from > min ? [`from: ${from}`] : []),
    ...(to < max ? [`to: ${to}`] : []),
    ...(isOwnDefault ? [`default: ${given}`] : []),
  ];
  return options.length === 0 ? text : `field(${text}, { ${options.join(', ')} })`;
}

/** Puts the structs that a message declares once into the fields that name them. */
function inlined(message: MessageDefinition, fields = message.fields): FieldDefinition[] {
  return fields.map((it) => {
    const own =
      it.fields ??
      message.commonStructs?.find(({ name }) => it.type.replace('[]', '') === name)?.fields;
    return own === undefined ? it : { ...it, fields: inlined(message, own) };
  });
}

function apiText(folder: string, name: string, offered: Range): string {
  const [request, response] = ['Request', 'Response'].map((side) => {
    const text = readFileSync(join(folder, `${name}${side}.json`), 'utf8');
    return JSON.parse(text.replaceAll(/^\s*\/\/.*$/gm, '')) as MessageDefinition;
  });
  return `export const ${name.replaceAll(/(?<!^)[A-Z]/g, '_$&').toUpperCase()} = api({
    key: ${request!.apiKey}, name: '${name}', versionMin: ${offered[0]}, versionMax: ${offered[1]},
    flexibleFrom: ${rangeOf(request!.flexibleVersions)[0]},
    request: ${structText(inlined(request!), offered)},
    response: ${structText(inlined(response!), offered)},
  });\n`;
}

const [folder] = process.argv.slice(2);
if (folder === undefined)
  throw new Error('name the folder common/message of the kafka-clients jar');
for (const [file, apis] of Object.entries(OFFERED)) {
  const body = Object.entries(apis)
    .map(([name, offered]) => apiText(folder, name, offered))
    .join('\n');
  const used = SCHEMA_NAMES.split(' ').filter((name) => new RegExp(`\\b${name}\\b`).test(body));
  const head = `// Generated by \`generate.ts\` from the message definitions of Apache Kafka. Do not edit.\n\n`;
  const imports = `import { ${used.join(', ')} } from '../schema.ts';\n\n`;
  writeFileSync(new URL(`apis/${file}.ts`, import.meta.url), head + imports + body);
}
