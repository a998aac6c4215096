/**
 * Recovery of an orderer that may have lost its votes. It must not vote in an epoch in which it may
 * have voted before, so it submits a config update that begins a new epoch. It votes again once a
 * config contains the nonce of its request (protocol.md §9).
 *
 * Recovery points or numbered incarnations, as in other protocols, would need rules in every phase,
 * whereas the epoch is part of everything that is signed anyway. The cost is that batches under way
 * are sealed again. So each orderer may restart only once in ten seconds.
 */
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { Consenter } from '../../ledger/config/membership.ts';
import { restartRequest } from '../../ledger/config/update.ts';
import { encodeList } from '../../ledger/envelope.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import type { Channel } from '../channel/channel.ts';
import type { Services } from '../services/services.ts';

/** Retry interval: a request can be lost, outdated by another config, or too early. */
const requestIntervalMs = 1_000;
const nonceBytes = 24;

export type AmnesiaRecoveryDependencies = Pick<
  Services,
  'crypto' | 'random' | 'clock' | 'writer' | 'onFatal'
> & {
  /** True for the entry of this orderer in a config. */
  isSelf(consenter: Consenter): boolean;
};

export class AmnesiaRecovery {
  readonly #dependencies: AmnesiaRecoveryDependencies;
  /**
   * Chosen by this process. The request of an earlier process is void: votes may have been lost
   * again.
   */
  #nonce: Uint8Array | undefined;
  #requestedAtMs = Number.NEGATIVE_INFINITY;

  constructor(dependencies: AmnesiaRecoveryDependencies) {
    this.#dependencies = dependencies;
  }

  /** True if a request of this process was granted, in this config or an earlier one. */
  isGranted({ consenters }: Pick<ChannelConfig, 'consenters'>): boolean {
    const { isSelf } = this.#dependencies;
    const nonce = consenters.find(isSelf)?.lastRestart?.nonce;
    return nonce !== undefined && this.#nonce !== undefined && equalBytes(nonce, this.#nonce);
  }

  /** Submits a request, unless one is pending. */
  requestRestart({ admission, epoch, pool, signer }: Channel): void {
    const { isSelf, crypto, random, clock, writer, onFatal } = this.#dependencies;
    const now = clock();
    // `abs`, because the clock may have been set back.
    if (Math.abs(now - this.#requestedAtMs) < requestIntervalMs) return;
    if (pool.uncertifiedBatches.some(({ hasConfig }) => hasConfig)) return;
    const id = epoch.config.consenters.find(isSelf)?.id;
    if (id === undefined) return;
    this.#requestedAtMs = now;
    this.#nonce ??= random(nonceBytes);
    const options = { timestampMs: now, nonce: random(nonceBytes) };
    const restart = { id, nonce: this.#nonce, signer, writer: writer?.() };
    const request = restartRequest(crypto, epoch.configBlock, restart, options);
    admission.submit(encodeList([request]), { wait: 'admitted', timeoutMs: 0 }).catch(onFatal);
  }
}
