// The simulator must find every planted bug, with the seeds that CI runs.

import { expect, it } from 'vitest';
import { MUTANTS } from './mutants/mutants.ts';
import { runSeed } from './run-seed.ts';
import { ciSeeds } from './seeds.ts';

/** For each mutant, the seed to try first, and a text in the violation's property or message. */
const FINDINGS: Record<string, readonly [seed: number, text: string]> = {
  'accept-overtaken-heartbeat': [98, 'still reads it'],
  'ack-before-fsync': [20291, 'I1 nothing acknowledged is lost'],
  'answer-by-index': [20288, 'I14 answers match what was committed'],
  'apply-out-of-order': [20291, 'nodes stop for a reason'],
  'backdate-assignment': [170, 'has moved since'],
  'checkpoint-newer-than-log': [222, 'I9 replicas are identical'],
  'commit-aborted-transaction': [20295, 'aborted transaction'],
  'commit-old-term': [20296, 'leader completeness'],
  'commit-without-offsets': [149, 'Kafka transactions are atomic'],
  'complete-to-tail': [20291, 'I1 nothing acknowledged is lost'],
  'condition-ignored': [221, 'a conditional append is stored once'],
  'copy-misplaces-original': [221, 'as its original'],
  'undo-not-counted': [1, 'owes'],
  'event-id-ignored': [1, 'repeats an event'],
  'child-key-shared': [3, 'has the idempotency key'],
  'history-epoch-ignored': [13, 'has the step of a former holder'],
  'job-id-shared-by-tasks': [3, 'another task has submitted'],
  'task-order-ignored': [1, 'has overtaken'],
  'history-write-repeated': [3, 'a history only grows'],
  'suspension-without-time': [1, 'is open'],
  'history-skips-block': [221, 'copie'],
  'narrowing-lost': [222, 'a narrowed caller'],
  'confirm-fenced-commit': [149, 'a commit of the old generation'],
  'confirm-fenced-transaction': [170, 'Kafka transactions are atomic'],
  'count-self-early': [20291, 'I1 nothing acknowledged is lost'],
  'duplicate-stays-in-loop': [20296, 'I2 offsets without gap or repeat, one value each'],
  'error-means-moved': [20273, 'reorders no ephemeral message'],
  'error-means-stored': [1, 'loses no ephemeral message'],
  'keys-sent-once': [11, 'repeats no ephemeral message'],
  'no-transfer-ids': [1, 'repeats no ephemeral message'],
  'receipts-ignored': [1, 'repeats no ephemeral message'],
  'floor-not-persisted': [2, 'leader completeness'],
  'forget-dedup': [20296, 'I2 offsets without gap or repeat, one value each'],
  'forget-dedup-in-checkpoint': [11, 'I2 offsets without gap or repeat, one value each'],
  'forget-dedup-in-snapshot': [20264, 'I2 offsets without gap or repeat, one value each'],
  'forget-sequences': [219, 'stores message'],
  'free-before-checkpoint': [20310, 'I1 nothing acknowledged is lost'],
  'grant-held-partition': [170, 'a Kafka partition has one owner'],
  'half-transaction': [337, 'I5 transactions apply all or nothing'],
  'ignore-pop-shares': [20304, 'exceed its share'],
  'install-without-fsync': [167, 'I1 nothing acknowledged is lost'],
  'cancelled-job-counted': [20306, 'totals equal a full count'],
  'job-archive-unread': [20310, 'an index lacks a row'],
  'job-ignores-dependencies': [222, 'starts before its dependencies'],
  'job-key-unconfined': [20284, "a subject's key"],
  'job-outlives-message': [222, 'is open without a message'],
  'job-result-lost': [263, 'lacks the result of its ack'],
  'keep-deposed-state': [337, 'I9 replicas are identical'],
  'keep-old-assignments': [149, 'gets the assignment'],
  'lane-end-uncommitted': [67, 'lanes hold every message of their topic'],
  'lane-start-lost-in-checkpoint': [167, 'nodes stop for a reason'],
  'lease-ack-ignores-exception': [124, 'acks by lease count committed completions'],
  'lease-omits-last-row': [20288, 'I14 answers match what was committed'],
  'mirror-overstates-copy': [37, 'loses only what it reports'],
  'mirror-resets-readers': [30, 'is sent back without a reason'],
  'promotion-hides-cut': [37, 'has read what no site holds'],
  'no-handover-grace': [67, 'I4 leases last'],
  'no-reserve': [37, 'a quiet user is not refused'],
  'overlapping-changes': [20282, 'members change one at a time'],
  'overtaken-forgotten': [942, 'has no dead letter'],
  'parent-not-held': [1, 'a job that is suspended gets the event delivered'],
  'purge-beyond-checkpoint': [20291, 'nodes stop for a reason'],
  'reload-newer-state': [219, 'I1 nothing acknowledged is lost'],
  'repair-fills-zeros': [20271, 'I1 nothing acknowledged is lost'],
  'repair-ignores-gaps': [14, 'I1 nothing acknowledged is lost'],
  'repair-takes-unmoved-copy': [20271, 'I1 nothing acknowledged is lost'],
  'resume-forgets-segments': [221, 'I1 nothing acknowledged is lost'],
  'resume-skips-entry': [221, 'I1 nothing acknowledged is lost'],
  'reuse-offset': [20288, 'I7 no answer from old state'],
  'rewrite-drops-records': [221, 'nodes stop for a reason'],
  'same-identity-again': [74, 'contradicts'],
  'segment-not-synced': [20291, 'only faults damage segments'],
  'short-leases': [20291, 'I4 one live lease per partition and group'],
  'skip-chain-check': [20289, 'nodes stop for a reason'],
  'skip-pre-vote': [20291, 'terms need consent (pre-vote)'],
  'skip-read-barrier': [20275, 'I7 no answer from old state'],
  'snapshot-omits-last-entry': [221, 'I1 nothing acknowledged is lost'],
  'staged-not-synced': [263, 'only faults damage segments'],
  'call-loses-children': [263, 'which no call has named'],
  'swallow-write-error': [11, 'I1 nothing acknowledged is lost'],
  'totals-count-blocks': [20291, 'totals equal a full count'],
  'truncate-always': [167, 'I1 nothing acknowledged is lost'],
  'trust-old-acks': [14, 'liveness'],
  'trust-wall-clock': [20300, "the log's time keeps pace"],
  'vote-below-floor': [1, 'leader completeness'],
  'vote-not-persisted': [20272, 'election safety'],
};

it.for(MUTANTS)('finds $name', async (mutant, { annotate }) => {
  const [first, text] = FINDINGS[mutant.name]!;
  const seeds = ciSeeds(
    mutant.profile === 'conversion' ||
      mutant.profile === 'sites' ||
      mutant.profile === 'flows' ||
      mutant.profile === 'restores' ||
      mutant.profile === 'ephemeral' ||
      mutant.profile === 'neighbours'
      ? mutant.profile
      : 'current',
  );
  for (const seed of seeds.toSorted((a, b) => Number(b === first) - Number(a === first))) {
    const { violation } = await runSeed({ seed, mutant });
    if (!`${violation?.property}: ${violation?.message}`.includes(text)) continue;
    if (seed !== first) await annotate(`try seed ${seed} first for ${mutant.name}`, 'warning');
    return;
  }
  expect.fail(`${mutant.name} survived all ${seeds.length} seeds: make its faults likelier`);
});
