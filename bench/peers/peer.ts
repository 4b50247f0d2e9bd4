// What every broker has to offer that is measured beside ours: connections that push and connections that
// consume. How it is started is its own matter.

/** What all of them are loaded with. */
export interface PeerLoad {
  /** `batch`: a push goes to one stream. `entity`: each message is an event of a random entity. */
  readonly shape: 'batch' | 'entity';
  /** Connections that push, each one batch at a time. */
  readonly producers: number;
  /** Connections that consume and acknowledge. */
  readonly consumers: number;
  /** Messages a push. */
  readonly batch: number;
  /** Bytes of a message. */
  readonly size: number;
  /** Messages a second, all producers together; 0: as fast as they are answered. */
  readonly rate: number;
  /** Load before the measurement. */
  readonly warmupSeconds: number;
  readonly seconds: number;
}

/** One connection that pushes. */
export interface PeerProducer {
  /** Pushes a batch; resolves when the broker has confirmed that all of it is stored. */
  readonly push: () => Promise<void>;
  readonly close: () => Promise<void>;
}

/** One connection that consumes until it is closed. */
export interface PeerConsumer {
  readonly close: () => Promise<void>;
}

/** Queues of a running broker that were made for one load. */
export interface PeerQueues {
  readonly producer: (position: number) => Promise<PeerProducer>;
  /** @param onAcked called with the number of messages that were received and acknowledged */
  readonly consumer: (position: number, onAcked: (count: number) => void) => Promise<PeerConsumer>;
}

/** A running broker. Whoever starts it ends it. */
export interface Peer {
  /** Its processes. */
  readonly pids: readonly number[];
  readonly queues: (load: PeerLoad) => Promise<PeerQueues>;
  readonly end: () => Promise<void>;
}

/** What one load came to. */
export interface PeerRates {
  readonly pushedPerSecond: number;
  readonly ackedPerSecond: number;
  /** Of a push, from the time it was due, in milliseconds. */
  readonly pushP50Ms: number;
  readonly pushP99Ms: number;
  /** CPU seconds of the broker for a million messages that were acknowledged. */
  readonly cpuSecondsPerMillion: number;
  /** CPU cores that the clients kept busy; near 1 they were the bound. */
  readonly clientCores: number;
}
