// The outcome of a pop that commits on delivery, as it is remembered for a repeat. A leased pop needs none.
//   u8 flags (1 conflation, 2 conflict, 4 jobs, 8 steps), varint claims, then for each claim:
//   queue (empty for that of the claim before), partition, varint number, attempt, spans,
//   then for each span: varint entry, block start, block size, base offset, first, count
//   With jobs or steps, then for each claim: the varint length of that list and its numbers, `jobs` as distances

import type { ByteReader, ByteWriter } from '@queen-ts/base';
import type { PopCommand } from '../../commands/commands.ts';
import type { BlockSpan, Claim, PopOutcome } from '../../commands/outcomes.ts';
import { ZERO_ID } from '../effects.ts';

const FLAG = { CONFLATION: 1, CONFLICT: 2, JOBS: 4, STEPS: 8 } as const;

/** Writes an outcome with claims. It omits the partitions' names, which may be erased. */
export function writePopOutcome(writer: ByteWriter, outcome: PopOutcome): void {
  const hasJobs = outcome.claims.some((it) => it.jobs !== undefined);
  const hasSteps = outcome.claims.some((it) => it.steps !== undefined);
  writer.u8(
    (outcome.conflation ? FLAG.CONFLATION : 0) |
      (outcome.conflationConflict ? FLAG.CONFLICT : 0) |
      (hasJobs ? FLAG.JOBS : 0) |
      (hasSteps ? FLAG.STEPS : 0),
  );
  writeClaims(writer, outcome.claims, false);
  for (const { jobs = [] } of hasJobs ? outcome.claims : []) {
    writer.varint(jobs.length);
    for (const [i, offset] of jobs.entries()) writer.varint(offset - (jobs[i - 1] ?? 0));
  }
  for (const { steps = [] } of hasSteps ? outcome.claims : [])
    for (const it of [steps.length, ...steps]) writer.varint(it);
}

function withSteps(reader: ByteReader, claim: Claim): Claim {
  const steps: number[] = [];
  for (let left = reader.varint(); left > 0; left -= 1) steps.push(reader.varint());
  return steps.length === 0 ? claim : { ...claim, steps };
}

function withJobs(reader: ByteReader, claim: Claim): Claim {
  const jobs: number[] = [];
  for (let left = reader.varint(); left > 0; left -= 1)
    jobs.push((jobs.at(-1) ?? 0) + reader.varint());
  return jobs.length === 0 ? claim : { ...claim, jobs };
}

/** Writes claims without hand-outs. */
export function writeClaims(writer: ByteWriter, claims: readonly Claim[], hasNames: boolean): void {
  writer.varint(claims.length);
  let queue = '';
  for (const claim of claims) {
    if (claim.queue === queue) writer.varint(0);
    else writer.string(claim.queue);
    ({ queue } = claim);
    writer.string(hasNames ? claim.partition : '');
    writer.varint(claim.partitionNumber);
    writer.varint(claim.deliveryAttempt);
    writer.varint(claim.spans.length);
    for (const span of claim.spans) writeSpan(writer, span);
  }
}

/** Reads claims. */
export function readClaims(reader: ByteReader): Claim[] {
  const claims: Claim[] = [];
  let queue = '';
  for (let left = reader.varint(); left > 0; left -= 1) {
    queue = reader.string() || queue;
    claims.push(readClaim(reader, queue));
  }
  return claims;
}

/** Reads the outcome of a pop. */
export function readPopOutcome(reader: ByteReader, command: PopCommand): PopOutcome {
  const flags = reader.u8();
  const stored = readClaims(reader);
  const marked = flags & FLAG.JOBS ? stored.map((claim) => withJobs(reader, claim)) : stored;
  const claims = flags & FLAG.STEPS ? marked.map((claim) => withSteps(reader, claim)) : marked;
  const spans = claims.flatMap((claim) => claim.spans);
  return {
    kind: 'pop',
    leaseId: ZERO_ID,
    autoAck: true,
    group: command.group,
    claims,
    messageCount: spans.reduce((sum, span) => sum + span.count, 0),
    emptyReason: undefined,
    isCut: false,
    conflation: (flags & FLAG.CONFLATION) !== 0,
    conflationConflict: (flags & FLAG.CONFLICT) !== 0,
  };
}

function writeSpan(writer: ByteWriter, span: BlockSpan): void {
  writer.varint(span.entryIndex);
  writer.varint(span.blockStart);
  writer.varint(span.blockSize);
  writer.varint(span.baseOffset);
  writer.varint(span.first);
  writer.varint(span.count);
}

function readClaim(reader: ByteReader, queue: string): Claim {
  const partition = reader.string();
  const partitionNumber = reader.varint();
  const deliveryAttempt = reader.varint();
  const spans: BlockSpan[] = [];
  for (let left = reader.varint(); left > 0; left -= 1) {
    spans.push({
      entryIndex: reader.varint(),
      blockStart: reader.varint(),
      blockSize: reader.varint(),
      baseOffset: reader.varint(),
      first: reader.varint(),
      count: reader.varint(),
    });
  }
  return { queue, partition, partitionNumber, deliveryAttempt, spans };
}
