// The in-memory peer transport on virtual time, with calls that are delayed, and connections that break during a call.

import type { Clock } from '@queen-ts/base';
import { CALL, decodeCall, PeerRequestError, TRANSPORT_LIMITS_DEFAULT } from '@queen-ts/cluster';
import type { PeerAddress, VersionRange } from '@queen-ts/cluster';
import { MemoryNetwork } from '@queen-ts/cluster/testing';
import type { EphemeralRequest } from '@queen-ts/cluster/testing';
import type { NodeId } from '@queen-ts/raft';
import { NodeClock } from '../nodes/node-clock.ts';
import type { Dice } from '../world/dice.ts';
import type { World } from '../world/world.ts';
import type { MemberProcess } from './process.ts';
import type { EphemeralSettings } from './settings.ts';

const NETWORK_STREAM = 91;

/** The calls of clients and the leader. All others belong to a handover, and fail more often. */
const ROUTINE_CALLS = new Set(['push', 'pop', 'ack', 'join', 'watch', 'release', 'view']);
const HANDOVER_FAULT_FACTOR = 3;

const DELAY_US_MAX = 800_000;

type Transport = ReturnType<MemoryNetwork['create']>;

/** The network of one run. */
export class FaultyNetwork {
  readonly clock: Clock;
  readonly links: MemoryNetwork;
  readonly #world: World;
  readonly #settings: EphemeralSettings;
  readonly #dice: Dice;

  constructor(world: World, settings: EphemeralSettings) {
    const { time } = world;
    this.#world = world;
    this.#settings = settings;
    this.#dice = world.dice(NETWORK_STREAM);
    this.clock = new NodeClock({ time, driftPpm: 0, skewUs: 0 });
    const after = (delayUs: number, task: () => void): (() => void) => {
      const event = time.after(delayUs, 'message', 0, task);
      return () => time.cancel(event);
    };
    this.links = new MemoryNetwork({
      clock: this.clock,
      scheduler: { after, defer: (task) => void after(0, task) },
      limits: TRANSPORT_LIMITS_DEFAULT,
      latencyUs: settings.latencyUs,
    });
  }

  /** The transport of a process. Whatever arrives there waits until the process runs. */
  connect(
    process: MemberProcess,
    peers: readonly PeerAddress[],
    versions: VersionRange,
  ): Transport {
    const transport = this.links.create(process.id, peers, versions);
    const start = transport.start.bind(transport);
    const request = transport.request.bind(transport);
    transport.start = (handler) =>
      start({
        receive: (message) => process.defer(() => handler.receive(message)),
        unreachable: (to) => process.defer(() => handler.unreachable(to)),
        disconnected: (peer) => process.defer(() => handler.disconnected?.(peer)),
        request: async (incoming) => {
          await process.pause(incoming.kind === CALL.EPHEMERAL ? this.#delayUs() : 0);
          return handler.request(incoming);
        },
      });
    transport.request = (to, call, options) => {
      const send = (): Promise<Uint8Array> => request(to, call, options);
      const isEphemeral =
        call.kind === CALL.EPHEMERAL && transport.requestVersion(to) !== undefined;
      const response = isEphemeral ? this.#call(process.id, to, call, send) : send();
      return Promise.allSettled([response])
        .then(() => process.pause())
        .then(() => response);
    };
    return transport;
  }

  #delayUs(): number {
    if (this.#world.isPeaceful || !this.#dice.chance(this.#settings.callFaultChance)) return 0;
    this.#world.count('requestDelayed');
    return this.#dice.below(DELAY_US_MAX);
  }

  async #call(
    from: NodeId,
    to: NodeId,
    encoded: Parameters<typeof decodeCall>[0],
    send: () => Promise<Uint8Array>,
  ): Promise<Uint8Array> {
    const world = this.#world;
    const { view, call } = decodeCall<EphemeralRequest>(encoded);
    const isRoutine = ROUTINE_CALLS.has(call.op);
    const note = (what: string): void => {
      if (isRoutine) return;
      const names = call.op === 'adopt' ? call.shipments.map((it) => it.partition).join() : '';
      const list = `view ${view.term}.${view.version} [${view.members.join()}] leaving [${view.leaving?.join() ?? ''}]`;
      world.trace.add(() => `${from}->${to} ${call.op} ${names} ${what}, ${list}`);
    };
    if (call.op === 'adopt') world.count('transferSent');
    note('sent');
    try {
      const chance = this.#settings.callFaultChance * (isRoutine ? 1 : HANDOVER_FAULT_FACTOR);
      const isBroken = !world.isPeaceful && this.#dice.chance(chance);
      const response = await (isBroken ? this.#break(to, send) : send());
      note('answered');
      return response;
    } catch (error) {
      note('failed');
      if (call.op === 'adopt') world.count('transferUnconfirmed');
      throw error;
    }
  }

  /** The connection breaks before the request arrives, while the peer has yet to read it, or after the response was sent. */
  async #break(to: NodeId, send: () => Promise<Uint8Array>): Promise<never> {
    const moment = this.#dice.pick(['before', 'during', 'after']);
    this.#world.count(moment === 'before' ? 'requestLost' : 'responseLost');
    const response = moment === 'before' ? undefined : send().catch(() => {});
    if (moment === 'after') await response;
    await new Promise<void>((resolve) => {
      this.#world.time.after(this.#dice.pick([0, 1000, 300_000]), 'fault', 0, resolve);
    });
    throw new PeerRequestError(to, 'lost', 'unknown');
  }
}
