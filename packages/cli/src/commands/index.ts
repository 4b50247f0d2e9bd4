// The list of commands, in the order in which `--help` shows them.

import type { Command } from 'commander';
import type { CliContext } from '../host.ts';
import { addAck } from './ack.ts';
import { addApply, addExport } from './apply.ts';
import { addBackup } from './backup/backup.ts';
import { addRecover } from './backup/recover.ts';
import { addCluster } from './cluster.ts';
import { addCompletion } from './completion.ts';
import { addConfig } from './config.ts';
import { addDev } from './dev.ts';
import { addDlq } from './dlq.ts';
import { addDoctor } from './doctor.ts';
import { addErase } from './erase.ts';
import { addFeed } from './feed.ts';
import { addFind } from './find.ts';
import { addGroup } from './group.ts';
import { addJob } from './job.ts';
import { addKafka } from './kafka.ts';
import { addKey } from './key.ts';
import { addKv, addLock } from './kv.ts';
import { addOutbox } from './outbox.ts';
import { addPool } from './pool.ts';
import { addPop } from './pop.ts';
import { addPush } from './push.ts';
import { addQueue } from './queue.ts';
import { addRequest } from './request.ts';
import { addSchedule } from './schedule.ts';
import { addServe } from './serve.ts';
import { addStandby } from './standby.ts';
import { addStream } from './stream.ts';
import { addTail } from './tail.ts';
import { addTimer } from './timer.ts';
import { addToken } from './token.ts';
import { addTrace } from './trace.ts';
import { addWatch } from './watch.ts';
import { addWhy } from './why.ts';

/** Adds one command, with its subcommands, to the program. */
type AddCommand = (program: Command, context: CliContext) => void;

/** The commands under the headings of the help. */
export const COMMANDS: Readonly<Record<string, readonly AddCommand[]>> = {
  'Run a broker:': [addDev, addServe],
  'Messages:': [
    addPush,
    addRequest,
    addPop,
    addAck,
    addTail,
    addWatch,
    addFeed,
    addOutbox,
    addFind,
    addDlq,
    addWhy,
    addTrace,
  ],
  'Queues and groups:': [addQueue, addApply, addExport, addGroup, addPool, addErase, addKafka],
  'State:': [addJob, addKv, addLock, addTimer, addSchedule, addStream],
  'Operations:': [addCluster, addDoctor, addBackup, addRecover, addStandby],
  'Setup:': [addConfig, addToken, addKey, addCompletion],
};
