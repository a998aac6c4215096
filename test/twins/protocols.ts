/** The protocols that Twins tests run. */

import type { FaultModelName } from '../../ledger/fault-model.ts';
import type { CounterStart } from '../../orderer/consensus/interface.ts';
import type { CoreRecord, Message, ViewChange } from '../../orderer/consensus/pbft/message.ts';
import { pbft } from '../../orderer/consensus/pbft/pbft.ts';
import { restore } from '../../orderer/consensus/pbft/restore.ts';
import type { Replica } from '../../orderer/consensus/pbft/state.ts';
import type {
  Message as TwoPhaseMessage,
  CoreRecord as TwoPhaseRecord,
} from '../../orderer/consensus/two-phase/message.ts';
import type { Replica as TwoPhaseReplica } from '../../orderer/consensus/two-phase/state.ts';
import { twoPhase } from '../../orderer/consensus/two-phase/two-phase.ts';
import type { Digest, ReplicaId } from '../../orderer/consensus/types.ts';
import { genesisCertificate } from '../consensus/core-simulation/simulated-chain.ts';
import { verifyReport } from '../consensus/core-simulation/simulated-counters.ts';
import { checkpointProof, startTwoPhase } from '../consensus/two-phase/start.ts';
import { proposalText, type TwinsProtocol } from './cluster.ts';

const names = new Map<string, Digest>();

const digests = {
  proposal: proposalText,
  viewChange(message: ViewChange): Digest {
    const text = JSON.stringify(message);
    const name = names.get(text) ?? `v${names.size}`;
    names.set(text, name);
    return name;
  },
};

const orderMessages: readonly Message['kind'][] = ['pre-prepare', 'prepare', 'commit', 'decided'];

export const twinsPbft: TwinsProtocol<Replica, Message, CoreRecord> = {
  step: pbft.step,
  records: pbft.records,
  model: 'byzantine',
  restore: (config, records) =>
    restore({ ...config, digests }, records, { certificate: genesisCertificate }),
  sign: (message, signer) => ({ ...message, proof: `${signer}` }),
  isOrderMessage: ({ kind }) => orderMessages.includes(kind),
  fastVoteOf: (message) => (message.kind === 'prepare' ? message : undefined),
};

/** `verifierOf`: how a replica in `hybrid` verifies the signatures of reports. */
export function twinsTwoPhase(
  model: 'crash' | 'hybrid',
  verifierOf: (self: ReplicaId) => CounterStart['verify'] = () => verifyReport,
): TwinsProtocol<TwoPhaseReplica, TwoPhaseMessage, TwoPhaseRecord> {
  return {
    step: twoPhase.step,
    records: twoPhase.records,
    model,
    restore: (config, records) => startTwoPhase(config, records, verifierOf(config.self)),
    sign: (message) => ({ ...message, proof: checkpointProof }),
    isOrderMessage(message) {
      if (message.kind === 'report') return message.report.view === message.report.votedView;
      return message.kind === 'proposal' || message.kind === 'proof';
    },
    messageOf: (report) => ({ kind: 'report', report }),
  };
}

export const protocols: Readonly<Record<FaultModelName, TwinsProtocol>> = {
  byzantine: twinsPbft,
  hybrid: twinsTwoPhase('hybrid'),
  crash: twinsTwoPhase('crash'),
};
