import t from 'tap';
import type { ApiDependencies } from '../../orderer/api-adapter/dependencies.ts';
import { readinessChecks } from '../../orderer/api-adapter/readiness-checks.ts';
import { pbft } from '../../orderer/consensus/pbft/pbft.ts';
import { restore } from '../../orderer/consensus/pbft/restore.ts';
import { step } from '../../orderer/consensus/pbft/step.ts';
import { config, genesis, initialStatus } from '../consensus/fixtures.ts';

t.test('readiness: after a start, an orderer is not ready until it votes', async (t) => {
  const replica = restore(config, [], { certificate: genesis, isCheckingChains: true });
  const consenters = [1, 2, 3, 4].map((id) => ({ id }));
  const consensus = pbft.status(replica);
  const currentStatusOf = (peer: number) => consensus.peers[peer]?.status;
  const transport = { isConnected: () => true };
  const dependencies = {
    epochs: {
      channel: {
        consensus,
        currentStatusOf,
        transport,
        signer: {},
        config: { faultModel: config, consenters },
      },
      backlog: { isStarting: false, stalledMs: 0, isSilent: () => false },
      self: config.self,
    },
    readinessMonitor: { lagOf: () => 0 },
    store: { damagedBlocks: new Map() },
    journal: { waitMs: 0 },
  } as unknown as ApiDependencies;
  const failed = (): string[] =>
    readinessChecks(dependencies).flatMap(({ name, pass }) => (pass ? [] : [name]));
  t.strictSame(failed(), ['quorum']);
  const lastReceived = consenters.map(() => ({ view: 0, sequence: 0 }));
  const message = { ...initialStatus, view: 0, requestedView: 0, lastReceived };
  for (const from of consenters.keys())
    if (from !== config.self) step(replica, { kind: 'message', from, message });
  t.strictSame(failed(), ['start'], 'the chains of the others are still being read');
  step(replica, { kind: 'chains-checked', isOldCopy: false });
  t.strictSame(failed(), []);

  Object.assign(dependencies.store, { damagedBlocks: new Map([[7, 'data hash mismatch']]) });
  t.match(readinessChecks(dependencies)[0], {
    name: 'ledger',
    pass: true,
    hint: /block 7 is damaged/,
  });
  Object.assign(dependencies.epochs.channel, { awaitedBlock: 7 });
  t.strictSame(failed(), ['ledger'], 'nor while its order waits for a damaged block');
  Object.assign(dependencies.epochs.channel, { awaitedBlock: undefined, lacksSummary: true });
  t.strictSame(failed(), ['ledger'], 'or for a summary');
});
