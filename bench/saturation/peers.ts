// Stands in for the peer thread and the other two members. It exchanges the same messages with the core thread as the
// real thread does, without sockets.

import { setTimeout as delay } from 'node:timers/promises';
import { parentPort, workerData } from 'node:worker_threads';
import { CALL, encodeResponse } from '@queen-ts/cluster';
import type { AppendReply, Message } from '@queen-ts/raft';
import { addBallast, Channel, openRings } from '@queen-ts/server';
import type { FromPeerThread, PeerThreadSettings, ToPeerThread } from '@queen-ts/server';
import type { StandIns } from './control.ts';
import { recorder, Replay } from './recording.ts';

type Sent = Extract<ToPeerThread, { kind: 'send' }>;

/** Serves the core thread. */
export function playPeers(
  { role, file, entryMs = 0 }: NonNullable<StandIns['peers']>,
  incarnation: number,
): void {
  addBallast();
  const { transport, rings: memory } = workerData as PeerThreadSettings;
  const rings = openRings(memory);
  const core = new Channel<FromPeerThread, ToPeerThread>(parentPort!, {
    receive,
    defer: setImmediate,
    rings,
    borrows: true,
  });
  const deliver = (message: Message): void => core.send({ kind: 'message', message }, true);
  const replay =
    role === 'leader' ? new Replay({ file, incarnation, deliver, ring: rings.entries }) : undefined;
  const record = replay === undefined ? recorder(file) : undefined;
  const version = transport.versions!.max;
  const confirm = entryMs === 0 ? deliver : paced(deliver, entryMs);
  let commitIndex = 0;

  function receive(message: ToPeerThread): void {
    if (message.kind === 'start') start(message.id);
    if (message.kind === 'request') respond(message.id, message.callKind);
    if (message.kind !== 'send') return;
    for (const entry of message.entries) record!(entry);
    for (const it of message.messages) {
      if (replay === undefined) follow(it);
      else if (it.kind === 'appendReply') replay.acknowledged(it);
    }
  }

  function start(id: number): void {
    const known = { requestVersion: version, supportedVersion: version };
    const versions = new Map(transport.peers.map((peer) => [peer.id, known]));
    const stats = { refusedTotal: {} as never, damagedTotal: 0, overloadedTotal: 0 };
    core.send({ kind: 'status', status: { peers: [], versions, stats } });
    core.send({ kind: 'result', id, value: undefined });
    replay?.start();
  }

  /** A follower takes entries only after it has compared histories. The load needs no other call. */
  function respond(id: number, callKind: number): void {
    if (callKind !== CALL.HISTORY)
      return core.send({ kind: 'requestFailed', id, reason: 'unreachable', outcome: 'notApplied' });
    const history = { leaderTerm: 0, lastIndex: 0, commitIndex: 0, found: [], earlier: [] };
    core.send({ kind: 'result', id, value: encodeResponse({ index: 0, value: history }) });
  }

  function follow(it: Sent['messages'][number]): void {
    const header = { from: it.to, to: it.from, term: it.term, incarnation };
    if (it.kind === 'voteRequest')
      deliver({ kind: 'voteReply', ...header, preVote: it.preVote, granted: true });
    if (it.kind === 'heartbeat')
      deliver({ kind: 'heartbeatReply', ...header, readRound: it.readRound, commitIndex });
    if (it.kind !== 'append') return;
    ({ commitIndex } = it);
    const index = it.prevIndex + it.entries.length;
    confirm({ kind: 'appendReply', ...header, rejected: false, index, hintIndex: 0, hintTerm: 0 });
  }
}

/** Keeps replies in order, and delays those that confirm a new entry. */
function paced(deliver: (reply: AppendReply) => void, entryMs: number): typeof deliver {
  let [lastIndex, dueMs, turn] = [0, 0, Promise.resolve()];
  return (reply) => {
    if (reply.index > lastIndex) {
      lastIndex = reply.index;
      dueMs = Math.max(dueMs + entryMs, performance.now());
      const untilMs = dueMs;
      turn = turn.then(() => delay(Math.max(0, untilMs - performance.now())));
    }
    turn = turn.then(() => deliver(reply));
  };
}
