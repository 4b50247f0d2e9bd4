// One client connection. It reads frames while it has room for them, starts their handlers in order, and writes the
// responses in the same order. It stops reading while the budget is full or the client does not read.

import type { Caller, Shares } from '@queen-ts/base';
import { Cancellation } from '@queen-ts/cluster';
import type { Socket } from 'node:net';
import type { Closing, Dispatcher, Reply } from './dispatch.ts';
import { FrameReader } from './frame-reader.ts';
import type { Frame } from './frame-reader.ts';
import { Login } from './login.ts';
import type { ClientConnection, Port } from './route.ts';
import type { Turns } from './turns.ts';

/** Requests of one connection that are read and have no response yet. */
const PENDING_MAX = 64;

/** The largest request before a login. */
const LOGIN_BYTES_MAX = 512 * 1024;

/** A smaller response is sent even when the budget is full. */
const SMALL_RESPONSE_BYTES = 64 * 1024;

/** kafka-python retries for ever if the connection closes before it has read why its login failed. */
const LOGIN_CLOSE_DELAY_US = 100_000;

/** Connections that have not logged in share one part of the budget. No tenant's name has a control character. */
const NOT_LOGGED_IN = '\tkafka';

/** `GET `, `POST`, `PUT ` and `HEAD`, read as the size of a frame. */
const HTTP_METHODS: ReadonlySet<number> = new Set([0x47455420, 0x504f5354, 0x50555420, 0x48454144]);

interface Call {
  readonly frame: Frame;
  readonly isPipelined: boolean;
  reply: Reply | undefined;
}

/** What a connection needs from its listener. */
export interface ConnectionParts {
  readonly port: Port;
  readonly dispatcher: Dispatcher;
  readonly turns: Turns;
  /** The connections of each caller that has logged in. */
  readonly shares: Shares;
  /** Counts and logs why the port closes a connection. */
  readonly report: (remoteAddress: string, closing: Closing) => void;
}

/** Serves the requests of one socket. */
export class Connection implements ClientConnection {
  readonly remoteAddress: string;
  readonly connectedUs: number;
  software = '';
  readonly signal = new Cancellation();
  readonly #socket: Socket;
  readonly #parts: ConnectionParts;
  readonly #login: Login;
  readonly #reader: FrameReader;
  /** Read and not started. */
  readonly #waiting: Call[] = [];
  /** Started, and their response is not written yet. */
  readonly #started: Call[] = [];
  /** Written, and not yet taken by the operating system. */
  readonly #unsent = new Set<Frame>();
  /** `draining` finishes the requests that have started; `closing` only sends what is written. */
  #state: 'open' | 'draining' | 'closing' = 'open';
  /** Whose share of the connections this one uses. */
  #caller: Caller;
  #hasClientEnded = false;
  #waitsForRoom = false;
  #isScheduled = false;
  #throttledUntilUs = 0;
  #cancelTimer: (() => void) | undefined;
  readonly #openedUs: number;
  #activeUs: number;
  /** Since when the connection waits for the rest of a frame. */
  #frameSinceUs: number | undefined;

  constructor(socket: Socket, parts: ConnectionParts) {
    const { port } = parts;
    this.#socket = socket;
    this.#parts = parts;
    this.remoteAddress = socket.remoteAddress ?? '';
    this.connectedUs = port.broker.status().appliedUs ?? 0;
    this.#login = new Login(port);
    this.#reader = new FrameReader(() => {
      const { session } = this.#login;
      return port.budget.open(session === undefined ? NOT_LOGGED_IN : session.caller);
    });
    this.#openedUs = this.#activeUs = port.clock.monotonicUs();
    socket.on('data', (chunk: Buffer) => this.#receive(chunk));
    socket.on('drain', () => this.#advance());
    // A producer with `acks=0` may end the connection right after its last request, which must still be served.
    socket.on('end', () => {
      this.#hasClientEnded = true;
      this.signal.abort();
      this.#advance();
    });
    socket.on('error', () => socket.destroy());
    socket.on('close', () => this.#release());
  }

  get isClientGone(): boolean {
    return this.#hasClientEnded || this.#state === 'closing';
  }

  throttle(durationMs: number): void {
    const { clock, scheduler } = this.#parts.port;
    const untilUs = clock.monotonicUs() + durationMs * 1000;
    if (this.#state !== 'open' || untilUs <= this.#throttledUntilUs) return;
    this.#throttledUntilUs = untilUs;
    this.#cancelTimer?.();
    this.#cancelTimer = scheduler.after(durationMs * 1000, () => {
      this.#throttledUntilUs = 0;
      this.#advance();
    });
  }

  close(detail: string): void {
    this.#destroy({ reason: 'request_failed', detail });
  }

  /** Finishes the requests that have started, then closes. Clients send the others again elsewhere. */
  drain(): void {
    if (this.#state === 'open') this.#state = 'draining';
    this.signal.abort();
    this.#advance();
  }

  /** Closes the connection if it has passed a time limit. */
  checkDeadlines(nowUs: number): void {
    const { settings, clock } = this.#parts.port;
    const slowUs = nowUs - settings.frameReadTimeoutMs * 1000;
    const { session, isVerifying } = this.#login;
    const isBusy = this.#started.length > 0;
    if (session === undefined && this.#openedUs < slowUs) {
      this.#destroy({ reason: 'slow', detail: 'the client did not log in in time' });
    } else if ((this.#frameSinceUs ?? Infinity) < slowUs) {
      const detail = 'a request did not arrive within QUEEN_KAFKA_FRAME_READ_TIMEOUT_MS';
      this.#destroy({ reason: 'slow', detail });
    } else if (!isBusy && this.#activeUs < nowUs - settings.idleTimeoutMs * 1000) {
      this.#destroy({ reason: 'idle', detail: 'QUEEN_KAFKA_IDLE_TIMEOUT_MS has passed' });
    } else if (isBusy && !isVerifying && clock.wallUs() >= (session?.expiresAtUs ?? Infinity)) {
      // A waiting Fetch or JoinGroup must not outlive its token. An idle client may still log in again.
      this.#destroy({ reason: 'token_expired', detail: 'the token has expired' });
    }
  }

  #receive(chunk: Buffer): void {
    if (this.#state !== 'open') return;
    this.#parts.port.counters.receivedBytes += chunk.length;
    this.#reader.push(chunk);
    this.#advance();
  }

  #advance(): void {
    if (this.#state === 'open') this.#read();
    if (this.#state === 'open') this.#start();
    if (this.#state === 'closing' || this.#started.length > 0) return;
    const isServed = this.#hasClientEnded && this.#waiting.length === 0 && !this.#waitsForRoom;
    if (this.#state === 'draining' || isServed) this.#end(0);
  }

  #read(): void {
    const { settings, clock } = this.#parts.port;
    const isLoggedIn = this.#login.session !== undefined;
    const sizeMax = Math.min(settings.requestBytesMax, isLoggedIn ? Infinity : LOGIN_BYTES_MAX);
    // The limit and the share of the next request depend on whether this one logs in.
    const pendingMax = isLoggedIn ? PENDING_MAX : 1;
    while (!this.#waitsForRoom && this.#waiting.length + this.#started.length < pendingMax) {
      const next = this.#reader.next(sizeMax);
      if (next === 'bytes') {
        if (this.#reader.hasBegun) this.#frameSinceUs ??= clock.monotonicUs();
        this.#socket.resume();
        return;
      }
      this.#frameSinceUs = undefined;
      if (next instanceof Promise) this.#waitForRoom(next);
      else if ('badSize' in next) return this.#destroy(sizeProblem(next.badSize, sizeMax));
      else {
        const isPipelined = this.#parts.dispatcher.isPipelined(next);
        this.#waiting.push({ frame: next, isPipelined, reply: undefined });
      }
    }
    this.#socket.pause();
  }

  #waitForRoom(room: Promise<void>): void {
    this.#waitsForRoom = true;
    room
      .then(() => {
        this.#waitsForRoom = false;
        this.#advance();
      })
      .catch((error: unknown) => this.#fail(error));
  }

  #start(): void {
    while (this.#state === 'open' && this.#mayStart(this.#waiting[0])) {
      if (!this.#parts.turns.tryRun(this.#startNext, this.#resume)) return;
    }
  }

  readonly #resume = (): void => this.#advance();

  readonly #startNext = (): void => {
    const call = this.#waiting.shift()!;
    this.#started.push(call);
    this.#parts.dispatcher
      .serve(call.frame, { connection: this, login: this.#login })
      .then((reply) => this.#finish(call, reply))
      .catch((error: unknown) => {
        call.frame.reservation.release();
        this.#fail(error);
      });
  };

  #mayStart(call: Call | undefined): boolean {
    if (call === undefined || this.#throttledUntilUs > 0) return false;
    if (this.#socket.writableNeedDrain) return false;
    const last = this.#started.at(-1);
    return last === undefined || (last.isPipelined && call.isPipelined);
  }

  #finish(call: Call, reply: Reply): void {
    call.reply = reply;
    if (this.#state !== 'closing') this.#takeShare();
    if (this.#state === 'closing') return call.frame.reservation.release();
    while (this.#started[0]?.reply !== undefined) {
      const { frame, reply: { response, closing } = {} } = this.#started.shift()!;
      this.#write(frame, response);
      if (closing === undefined) continue;
      this.#parts.report(this.remoteAddress, closing);
      return this.#end(closing.reason === 'login' ? LOGIN_CLOSE_DELAY_US : 0);
    }
    this.#activeUs = this.#parts.port.clock.monotonicUs();
    if (this.#isScheduled) return;
    // No whole request is buffered, so another turn of the event loop would have nothing to start.
    if (this.#waiting.length === 0 && !this.#socket.isPaused()) return this.#advance();
    // Other connections get their turn between the requests of one that sends many at once.
    this.#isScheduled = true;
    this.#parts.port.scheduler.defer(() => {
      this.#isScheduled = false;
      this.#advance();
    });
  }

  #takeShare(): void {
    const caller = this.#login.session?.caller;
    if (caller === undefined || this.#caller !== undefined) return;
    if (!this.#parts.shares.fits(caller)) {
      const detail = 'the caller has its share of QUEEN_KAFKA_MAX_CONNECTIONS';
      return this.#destroy({ reason: 'too_many', detail });
    }
    this.#parts.shares.take(caller);
    this.#caller = caller;
  }

  #write(frame: Frame, response: Reply['response']): void {
    if (response === undefined || this.#state === 'closing') return frame.reservation.release();
    this.#unsent.add(frame);
    const size = response.reduce((sum, piece) => sum + piece.length, 0);
    if (!frame.reservation.widenNow(size) && size > SMALL_RESPONSE_BYTES) {
      return this.close('QUEEN_KAFKA_INFLIGHT_BYTES has no room for the response');
    }
    this.#parts.port.counters.sentBytes += size;
    this.#socket.cork();
    for (const piece of response.slice(0, -1)) this.#socket.write(piece);
    this.#socket.write(response.at(-1)!, () => {
      this.#unsent.delete(frame);
      frame.reservation.release();
    });
    this.#socket.uncork();
  }

  /** Closes once the written responses are sent. Input is discarded meanwhile, since unread input causes a reset. */
  #end(delayUs: number): void {
    this.#state = 'closing';
    this.signal.abort();
    this.#socket.resume();
    this.#cancelTimer?.();
    this.#cancelTimer = this.#parts.port.scheduler.after(delayUs, () => this.#socket.destroySoon());
  }

  #fail(error: unknown): void {
    this.close('internal error');
    this.#parts.port.onError(error);
  }

  #destroy(closing: Closing): void {
    if (this.#state !== 'closing') this.#parts.report(this.remoteAddress, closing);
    this.#state = 'closing';
    this.#socket.destroy();
  }

  /** A handler that still runs keeps its memory until it finishes. */
  #release(): void {
    this.#state = 'closing';
    this.#cancelTimer?.();
    this.signal.abort();
    this.#reader.release();
    if (this.#caller !== undefined) this.#parts.shares.giveBack(this.#caller);
    const finished = this.#started.filter(({ reply }) => reply !== undefined);
    for (const { frame } of [...this.#waiting.splice(0), ...finished]) frame.reservation.release();
    for (const frame of this.#unsent) frame.reservation.release();
  }
}

function sizeProblem(size: number, sizeMax: number): Closing {
  if (size >>> 16 === 0x1603) {
    return { reason: 'tls', detail: 'the client uses TLS, but QUEEN_TLS_CERT is not set' };
  }
  if (size < 0 || HTTP_METHODS.has(size)) {
    return { reason: 'bad_frame', detail: "the client does not speak Kafka's protocol" };
  }
  const limit = sizeMax === LOGIN_BYTES_MAX ? 'before a login' : 'QUEEN_KAFKA_MAX_REQUEST_BYTES';
  const detail = `a request of ${size} bytes exceeds the limit of ${sizeMax} (${limit})`;
  return { reason: 'too_large', detail };
}
