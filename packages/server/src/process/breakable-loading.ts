// Loading the state of a node, which may take minutes, so that a signal can break it off: at the next piece
// of a checkpoint or the next entry of the log. Nothing is served yet, so nothing is lost by that.

import type { BrokerOptions } from '@queen-ts/cluster';
import type { DataDirectory } from '@queen-ts/storage';

type Checkpoints = BrokerOptions['checkpoints'];

/** Checkpoints and log of a directory; `load` and `openLog` reject with the signal's reason or around it. */
export class BreakableLoading {
  readonly checkpoints: Checkpoints;
  #signal: AbortSignal | undefined;
  readonly #directory: Pick<DataDirectory, 'checkpoints' | 'openLog'>;

  constructor(directory: Pick<DataDirectory, 'checkpoints' | 'openLog'>, signal: AbortSignal) {
    this.#directory = directory;
    this.#signal = signal;
    const store: Checkpoints = directory.checkpoints;
    this.checkpoints = {
      get newest() {
        return store.newest;
      },
      get coveredIndex() {
        return store.coveredIndex;
      },
      begin: () => store.begin(),
      ...(store.duplicate && { duplicate: store.duplicate.bind(store) }),
      load: (visitor) =>
        store.load({
          begin: (meta) => visitor.begin(meta),
          piece: (bytes) => {
            this.#signal?.throwIfAborted();
            return visitor.piece(bytes);
          },
        }),
    };
  }

  readonly openLog: BrokerOptions['openLog'] = (replay, from) => {
    const onEntry: typeof replay = (entry) => {
      this.#signal?.throwIfAborted();
      replay(entry);
    };
    return this.#directory.openLog({ onEntry, from });
  };

  /** The member is open: what it loads again from now on is not broken off, since a stop waits for it. */
  done(): void {
    this.#signal = undefined;
  }
}
