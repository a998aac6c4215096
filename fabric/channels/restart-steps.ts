/**
 * The steps with which an operator continues a channel after too many consenters have lost their
 * votes (`orderer/reconfiguration/operator-restart.ts`). They run in the thread of the channel.
 */
import type { CounterJson } from '../../api/formats/json-types.ts';
import { toHex } from '../../base/text.ts';
import type { FaultModel } from '../../ledger/fault-model.ts';
import { counterStatus, hasCounter } from '../../orderer/api-adapter/counter-status.ts';
import type { ApiDependencies } from '../../orderer/api-adapter/dependencies.ts';
import { createStepHandler } from '../../orderer/api-adapter/restart-steps.ts';
import { hasVotingQuorum } from '../../orderer/reconfiguration/observer-mode.ts';
import { signRestart } from './restart-block.ts';

/** What the operator needs to know of one orderer. */
export type RestartState = {
  readonly height: number;
  /** Header hash of the newest block, in hex. */
  readonly tip: string;
  /** The number of this orderer in the config; 0 if it is not a consenter. */
  readonly consenter: number;
  readonly consenters: number;
  readonly quorum: number;
  /** Earlier versions report none. */
  readonly faultModel?: FaultModel | undefined;
  /** The channel setting. Earlier versions do not report it. */
  readonly strictBlocks?: boolean | undefined;
  readonly hardened?: boolean | undefined;
  /** Defined if the channel needs a trusted counter, or this orderer has one. */
  readonly counter?: CounterJson | undefined;
  readonly isRecovering: boolean;
  readonly hasVotingQuorum: boolean;
  /** False for a moment after a config block, until its epoch has begun. */
  readonly isConfigInForce: boolean;
  /** The provider that carries the connection to each connected consenter, by its number. */
  readonly providers?: Readonly<Record<string, string>>;
};

type Dependencies = Pick<ApiDependencies, 'epochs' | 'store'>;

export type RestartSteps = ReturnType<typeof createRestartSteps>;

/** A step that returns a text is refused for that reason. */
export const createRestartSteps = ({ epochs, store }: Dependencies) => ({
  restartState: async () => describe({ epochs, store }),
  takeOperatorStep: createStepHandler(epochs, { isOperatorProved: true }),
  reportVotedBlocks: () => epochs.restart.keeper.report(),
  checkVotedBlocks: (blocks: readonly Uint8Array[], signs: boolean) =>
    signs ? epochs.restart.keeper.sign(blocks) : epochs.restart.keeper.check(blocks),
  signRestart: signRestart.bind(undefined, epochs),
  /** Appends certified blocks: those that only peers or journals have kept, or the restart block. */
  async appendBlocks(blocks: readonly Uint8Array[]) {
    return (await epochs.restart.append(blocks)) ?? describe({ epochs, store });
  },
});

function describe({ epochs, store }: Dependencies): RestartState {
  const { channel, self, configs } = epochs;
  const { transport } = channel;
  const { consenters, faultModel, settings, block } = channel.config;
  const providers = consenters.flatMap(({ id }, peer) =>
    peer !== self && transport.isConnected(peer)
      ? [[id, transport.peerInfo(peer)?.provider ?? transport.name]]
      : [],
  );
  return {
    height: store.height,
    tip: toHex(store.tip),
    consenter: consenters[self]?.id ?? 0,
    consenters: consenters.length,
    quorum: faultModel.quorum,
    faultModel,
    strictBlocks: settings.strictBlocks,
    hardened: settings.hardened,
    ...(hasCounter(epochs) && { counter: counterStatus(epochs) }),
    isRecovering: channel.consensus.recovering,
    hasVotingQuorum: hasVotingQuorum(channel),
    isConfigInForce: configs.newest.block === block,
    providers: Object.fromEntries(providers),
  };
}
