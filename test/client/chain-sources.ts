/** Orderers in memory for the light client, and a clock that jumps to the next timer. */
import { lastConfigOf } from '../../client/light/configs.ts';
import type { Runtime } from '../../client/light/scheduler.ts';
import type { Source } from '../../client/light/source.ts';
import { createClaim } from '../../ledger/claim.ts';
import { channelConfig } from '../../ledger/config/config.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { members } from '../support/model-chain.ts';
import type { TwinChain } from '../support/twin-chain.ts';

export class VirtualRuntime implements Runtime {
  #nowMs = 0;
  #nonces = 0;
  readonly #timers = new Set<{ readonly atMs: number; readonly onTime: () => void }>();

  now(): number {
    return this.#nowMs;
  }

  nonce(): string {
    return String(++this.#nonces).padStart(64, '0');
  }

  after(ms: number, onTime: () => void): () => void {
    const timer = { atMs: this.#nowMs + ms, onTime };
    this.#timers.add(timer);
    setImmediate(() => {
      const [next] = [...this.#timers].sort((a, b) => a.atMs - b.atMs);
      if (next === undefined) return;
      this.#timers.delete(next);
      this.#nowMs = next.atMs;
      next.onTime();
    });
    return () => this.#timers.delete(timer);
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.after(ms, resolve));
  }
}

export type ChainSource = Required<Omit<Source, 'lastConfigAt' | 'hashOf'>>;

/** Consenter `id` with this chain. It lists two config blocks at a time. */
export function sourceOf({ blocks }: TwinChain, id: number, oldest = 0): ChainSource {
  const url = `http://orderer${id}`;
  const configsAfter = (after: number) =>
    blocks.filter((bytes, number) => number > after && lastConfigOf(bytes) === number);
  return {
    url,
    state: async () => ({ height: blocks.length, oldest }),
    async blocks(from, countMax) {
      if (from < oldest) throw Object.assign(new Error('pruned'), { code: 'pruned' });
      return blocks.slice(from, from + countMax);
    },
    configs: async (after) => configsAfter(after).slice(0, 2),
    async claim(nonce) {
      const configs = configsAfter(-1).map((bytes) => channelConfig(nodeCrypto, bytes));
      const chain = {
        height: blocks.length,
        tip: new Uint8Array(32),
        oldest,
        configs,
        address: url,
      };
      return createClaim(nodeCrypto, nonce, chain, members[id - 1]);
    },
  };
}
