/**
 * The steps with which an operator continues a channel after too many consenters have lost their
 * votes (`orderer/reconfiguration/operator-restart.ts`). They run in the thread of the channel.
 */
import { whenDurable } from '../../ledger/store/when-durable.ts';
import { toHex } from '../../ledger/text.ts';
import type { ApiDependencies } from '../../orderer/api-adapter/dependencies.ts';
import { hasVotingQuorum } from '../../orderer/reconfiguration/observer-mode.ts';

export type RestartStep =
  | { readonly kind: 'describe' }
  /** Signs this restart block; a new one if there is none. */
  | { readonly kind: 'sign'; readonly block: Uint8Array | undefined }
  /** Appends certified blocks: those that only peers have kept, or the restart block. */
  | { readonly kind: 'append'; readonly blocks: readonly Uint8Array[] };

/** What the operator needs to know of one orderer. */
export type RestartState = {
  readonly height: number;
  /** Header hash of the newest block, in hex. */
  readonly tip: string;
  /** The number of this orderer in the config; 0 if it is not a consenter. */
  readonly consenter: number;
  readonly consenters: number;
  readonly quorum: number;
  readonly isRecovering: boolean;
  readonly hasVotingQuorum: boolean;
  /** False for a moment after a config block, until its epoch has begun. */
  readonly isConfigInForce: boolean;
  /** The provider that carries the connection to each connected consenter, by its number. */
  readonly providers?: Readonly<Record<string, string>>;
};

export type RestartAnswer =
  | { readonly kind: 'state'; readonly state: RestartState }
  | { readonly kind: 'signed'; readonly block: Uint8Array }
  | { readonly kind: 'refused'; readonly why: string };

export async function takeRestartStep(
  { epochs, store }: Pick<ApiDependencies, 'epochs' | 'store'>,
  step: RestartStep,
): Promise<RestartAnswer> {
  if (step.kind === 'sign') {
    const block = await epochs.restart.sign(step.block);
    return typeof block === 'string' ? { kind: 'refused', why: block } : { kind: 'signed', block };
  }
  if (step.kind === 'append') {
    const why = epochs.restart.append(step.blocks);
    await whenDurable(store);
    if (why !== undefined) return { kind: 'refused', why };
  }
  const { channel, self, configs } = epochs;
  const { transport } = channel;
  const { consenters, faultModel, block } = channel.config;
  const providers = consenters.flatMap(({ id }, peer) =>
    peer !== self && transport.isConnected(peer)
      ? [[id, transport.peerInfo(peer)?.provider ?? transport.name]]
      : [],
  );
  const state = {
    height: store.height,
    tip: toHex(store.tip),
    consenter: consenters[self]?.id ?? 0,
    consenters: consenters.length,
    quorum: faultModel.quorum,
    isRecovering: channel.consensus.recovering,
    hasVotingQuorum: hasVotingQuorum(channel),
    isConfigInForce: configs.newest.block === block,
    providers: Object.fromEntries(providers),
  };
  return { kind: 'state', state };
}
