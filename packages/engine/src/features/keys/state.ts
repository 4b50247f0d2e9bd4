// The keys and their blocks. Every thread of every node holds a copy, so both are few.

import type { EffectOf, KeyTable, StoredKey } from '@queen-ts/protocol';
import type { EngineView, Read } from '../../state/view.ts';

export class Keys {
  /** Oldest first, with the revoked ones. */
  readonly byId: Map<string, StoredKey> = new Map();
  /** By {@link blockName}. */
  readonly blocks: Map<string, EffectOf<'keyBlock'>> = new Map();
  #table: KeyTable | undefined;

  /** The same object for as long as nothing changes. */
  get table(): KeyTable {
    return (this.#table ??= { keys: [...this.byId.values()], blocks: [...this.blocks.values()] });
  }

  apply(effect: EffectOf<'keyPut' | 'keyRemove' | 'keyBlock' | 'keyUnblock'>): void {
    this.#table = undefined;
    if (effect.kind === 'keyBlock') this.blocks.set(blockName(effect.id, effect.sub), effect);
    else if (effect.kind === 'keyUnblock') this.blocks.delete(blockName(effect.id, effect.sub));
    else if (effect.kind === 'keyRemove') {
      this.byId.delete(effect.id);
      this.#removeBlocks(effect.id);
    } else {
      this.byId.set(effect.id, effect);
      if (effect.signingKey === '') this.#removeBlocks(effect.id);
    }
  }

  #removeBlocks(id: string): void {
    for (const [name, block] of this.blocks) if (block.id === id) this.blocks.delete(name);
  }
}

/** A key's id has no space. */
export function blockName(id: string, sub: string): string {
  return `${id} ${sub}`;
}

/** Reads the keys and blocks of all tenants. */
export function* readKeyTable(view: EngineView): Read<KeyTable> {
  if (view.spend(1)) yield;
  return view.state.feature(Keys).table;
}
