// The commands of scripts, by the entries that they can have been planned in. An invariant asks here before it blames
// the broker for what a user may have requested.

import type { Command } from '@queen-ts/protocol';

/** A command's kind. A `configure` that sets a route and a `transaction` that links have their own. */
export type CommandKind = Command['kind'] | 'route' | 'link';

interface Sent {
  /** Undefined if it names none, and may so concern any. */
  readonly queues: readonly string[] | undefined;
  readonly fromIndex: number;
  /** Infinity without a response. */
  toIndex: number;
}

export class CommandFacts {
  readonly #byKind = new Map<CommandKind, Sent[]>();

  /** Takes the last committed index. Call its result with that at the time of the response. */
  sent(command: Command, index: number): (index: number) => void {
    const sent = { queues: queuesOf(command), fromIndex: index + 1, toIndex: Infinity };
    const kind = kindOf(command);
    if (!this.#byKind.has(kind)) this.#byKind.set(kind, []);
    this.#byKind.get(kind)!.push(sent);
    return (toIndex) => (sent.toIndex = toIndex);
  }

  /** Whether a command for the queue can be in one of the entries `fromIndex` to `index`. */
  has(kinds: readonly CommandKind[], queue: string, index: number, fromIndex = index): boolean {
    // The hidden queue of a filtered group belongs to its source.
    const [source] = queue.split('\u0001');
    return kinds.some((kind) =>
      this.#byKind
        .get(kind)
        ?.some(
          (it) =>
            it.fromIndex <= index &&
            it.toIndex >= fromIndex &&
            (it.queues?.includes(source!) ?? true),
        ),
    );
  }
}

function kindOf(command: Command): CommandKind {
  if (command.kind === 'configure' && command.route !== undefined) return 'route';
  return command.kind === 'transaction' && command.push?.links ? 'link' : command.kind;
}

function queuesOf(command: Command): readonly string[] | undefined {
  if (command.kind === 'timers') return command.operations.map(({ queue }) => queue);
  if (command.kind === 'transaction' && command.push) return command.push.queues;
  return 'queue' in command && typeof command.queue === 'string' ? [command.queue] : undefined;
}
