/** Starts a core of the two-phase protocol as an orderer does, from the bytes of its journal records. */
import type { ReplicaConfig } from '../../../orderer/consensus/config.ts';
import type { CounterStart, Protocol, Tagged } from '../../../orderer/consensus/interface.ts';
import type { CoreRecord } from '../../../orderer/consensus/two-phase/message.ts';
import type { Replica } from '../../../orderer/consensus/two-phase/state.ts';
import { twoPhase } from '../../../orderer/consensus/two-phase/two-phase.ts';
import { recordKinds } from '../../../orderer/encoding/record-kinds.ts';
import { JournalReplay } from '../../../orderer/recovery/journal-replay.ts';
import { genesisCertificate } from '../core-simulation/simulated-chain.ts';
import { contextOf, epochOf, verifyReport } from '../core-simulation/simulated-counters.ts';

/** The signature of a checkpoint. Only the authenticator reads it, and the core does not. */
export const checkpointProof = 'ab';

export function startTwoPhase(
  config: ReplicaConfig,
  written: readonly CoreRecord[],
  verify: CounterStart['verify'] = verifyReport,
): Replica {
  return startCore(twoPhase, config, written, verify) as Replica;
}

/** The same for any protocol. */
export function startCore(
  protocol: Protocol,
  config: ReplicaConfig,
  written: readonly Tagged[],
  verify: CounterStart['verify'] = verifyReport,
): unknown {
  const context = contextOf(config);
  const replay = new JournalReplay();
  for (const record of written) {
    const encoded = protocol.records.encode(record);
    if (record.kind === 'stable') replay.visit({ ...encoded, kind: recordKinds.state });
    replay.visit(encoded);
  }
  const records = replay.getState(protocol.records, context).core;
  return protocol.restore(config, context, {
    certificate: genesisCertificate,
    records: replay.hasAmnesia ? undefined : records,
    isCheckingChains: false,
    clock: 0,
    counter: config.name === 'hybrid' ? { epoch: epochOf(config.n), verify } : undefined,
  });
}
