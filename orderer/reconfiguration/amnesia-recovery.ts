/**
 * Recovery of an orderer that may have lost its votes. It must not vote in an epoch in which it may
 * have voted before, so it submits a config update that begins a new epoch. It votes again once a
 * config contains the nonce of its request (protocol.md §9).
 *
 * Recovery points or numbered incarnations, as in other protocols, would need rules in every phase,
 * whereas the epoch is part of everything that is signed anyway. The cost is that batches under way
 * are sealed again. So each orderer may restart only once in ten seconds, and less often if it
 * keeps doing so (`epoch/restart-pace.ts`).
 *
 * In the fault model `hybrid` the nonce is a new instance of the trusted counter, which replaces the
 * listed one. So the same request recovers a lost journal and a lost counter.
 */

import { fromHex, toHex } from '../../base/text.ts';
import type { ChannelConfig } from '../../ledger/config/config.ts';
import type { Consenter } from '../../ledger/config/membership.ts';
import { encodeList } from '../../ledger/envelope.ts';
import type { RestartOptions } from '../../ledger/fabric/updates/ordered-update.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { restartRequest } from '../../ledger/updates/update.ts';
import type { Channel } from '../channel/channel.ts';
import type { Services } from '../services/services.ts';
import { withSignatures } from '../signing/orderer-signer.ts';
import type { EpochCounter } from './epoch-counter.ts';
import { countReportedVoters } from './observer-mode.ts';
import type { OwnCounter } from './own-counter.ts';

/** Retry interval: a request can be lost, outdated by another config, or too early. */
const requestIntervalMs = 1_000;
const nonceBytes = 24;

type AmnesiaRecoveryDependencies = Pick<
  Services,
  'crypto' | 'random' | 'clock' | 'writer' | 'onFatal' | 'log'
> & {
  readonly counter: OwnCounter;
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
  /** Why the last request was rejected; undefined if it was admitted. */
  #rejection: { readonly code: string; readonly why: string } | undefined;

  constructor(dependencies: AmnesiaRecoveryDependencies) {
    this.#dependencies = dependencies;
  }

  /** True if a request of this process was granted, in this config or an earlier one. */
  isGranted({ consenters }: Pick<ChannelConfig, 'consenters'>): boolean {
    const { isSelf } = this.#dependencies;
    const own = consenters.find(isSelf);
    const nonce = own?.counter?.instance ?? own?.lastRestart?.nonce;
    return nonce !== undefined && this.#nonce !== undefined && equalBytes(nonce, this.#nonce);
  }

  /** Submits a request, unless one is pending. `counter`: that of a `hybrid` epoch. */
  requestRestart(channel: Channel, counter?: EpochCounter): void {
    const { epoch, pool } = channel;
    const { isSelf, random, clock, onFatal } = this.#dependencies;
    const now = clock();
    // `abs`, because the clock may have been set back.
    if (Math.abs(now - this.#requestedAtMs) < requestIntervalMs) return;
    if (pool.uncertifiedBatches.some(({ hasConfig }) => hasConfig)) return;
    const id = epoch.config.consenters.find(isSelf)?.id;
    if (id === undefined) return;
    if (counter !== undefined && !(counter.hasListedKey && this.hasNewInstance(channel))) return;
    this.#requestedAtMs = now;
    this.#nonce ??= random(nonceBytes);
    const options = { timestampMs: now, nonce: random(nonceBytes) };
    signRestartRequest(channel, this.#dependencies, { id, nonce: this.#nonce }, options)
      .then((request) => request && this.#submit(channel, request))
      .catch(onFatal);
  }

  /** A request that was signed too late is rejected as outdated, like one that another config has overtaken. */
  async #submit({ admission }: Channel, request: Uint8Array): Promise<void> {
    const result = await admission.submit(encodeList([request]), {
      wait: 'admitted',
      timeoutMs: 0,
    });
    const item = result?.item(0);
    const last = this.#rejection;
    this.#rejection =
      item?.kind === 'rejected' ? { code: item.code, why: item.why ?? item.code } : undefined;
    if (this.#rejection !== undefined && this.#rejection.code !== last?.code)
      this.#dependencies.log({
        level: 'warn',
        message: 'recovering: the request for a new epoch has to wait',
        why: this.#rejection.why,
      });
  }

  /** What a recovering orderer waits for, as the end of a sentence. */
  describeWait(channel: Channel): string {
    const wait = 'does not vote until a new epoch begins';
    if (!hasReportedQuorum(channel)) return `${wait}, which needs a quorum of the others`;
    return this.#rejection === undefined ? wait : `${wait}: ${this.#rejection.why}`;
  }

  /**
   * Gives the counter a new instance for the next request. While the counter could still open a later
   * epoch, that waits for a quorum that can order the request: otherwise the administrators restart the
   * channel, with the instances that they find.
   */
  renewCounter(channel: Channel, epochCounter: EpochCounter, why: string): void {
    const { counter, log } = this.#dependencies;
    if (!epochCounter.hasListedKey || this.hasNewInstance(channel)) return;
    if (!epochCounter.isLost && !hasReportedQuorum(channel)) return;
    counter.call({ kind: 'renew' }, (answer) => {
      if (answer.kind !== 'identity') return;
      const { instance } = answer.identity;
      this.#nonce = fromHex(instance);
      log({ level: 'warn', message: 'counter renewed', instance, why });
    });
  }

  /** True if the nonce is the present instance of the counter, and this epoch does not list it. */
  hasNewInstance({ config }: Channel): boolean {
    const instance = this.#dependencies.counter.identity?.instance;
    return this.#nonce !== undefined && toHex(this.#nonce) === instance && !this.isGranted(config);
  }
}

/** As `restartRequest`, with the keys of this orderer. Undefined if they cannot sign now. */
export function signRestartRequest(
  { epoch, signer }: Pick<Channel, 'epoch' | 'signer'>,
  services: Pick<Services, 'crypto' | 'writer'>,
  restart: Omit<RestartOptions, 'signer' | 'writer'>,
  options: { readonly timestampMs: number; readonly nonce: Uint8Array },
): Promise<Uint8Array | undefined> {
  const identity = services.writer?.();
  return withSignatures((toSigner) => {
    const writer = identity && { ...identity, signer: toSigner(identity.signer) };
    const signed = { ...restart, signer: toSigner(signer), writer };
    return restartRequest(services.crypto, epoch.configBlock, signed, options);
  });
}

/** True if a quorum of other orderers has reported that it votes. */
export function hasReportedQuorum(channel: Channel): boolean {
  return countReportedVoters(channel) >= channel.config.faultModel.quorum;
}
