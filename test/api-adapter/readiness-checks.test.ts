import t from 'tap';
import type { ApiDependencies } from '../../orderer/api-adapter/dependencies.ts';
import { awaitConnections, readinessChecks } from '../../orderer/api-adapter/readiness-checks.ts';
import { pbft } from '../../orderer/consensus/pbft/pbft.ts';
import { restore } from '../../orderer/consensus/pbft/restore.ts';
import { step } from '../../orderer/consensus/pbft/step.ts';
import { config, genesis, initialStatus } from '../consensus/fixtures.ts';

/** One of four orderers, which has just started. It is connected to the peers that are not in `missing`. */
function startOrderer(more: Partial<ApiDependencies> = {}) {
  const replica = restore(config, [], { certificate: genesis, isCheckingChains: true });
  const consenters = [1, 2, 3, 4].map((id) => ({ id }));
  const consensus = pbft.status(replica);
  const currentStatusOf = (peer: number) => consensus.peers[peer]?.status;
  const missing = new Set<number>();
  const transport = { isConnected: (peer: number) => !missing.has(peer), peerInfo: () => ({}) };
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
    ...more,
  } as unknown as ApiDependencies;
  const failed = (): string[] =>
    readinessChecks(dependencies).flatMap(({ name, pass }) => (pass ? [] : [name]));
  const lastReceived = consenters.map(() => ({ view: 0, sequence: 0 }));
  const message = { ...initialStatus, view: 0, requestedView: 0, lastReceived };
  const others = [...consenters.keys()].filter((peer) => peer !== config.self);
  const hearOthers = (): void => {
    for (const from of others) step(replica, { kind: 'message', from, message });
  };
  const checkChains = () => step(replica, { kind: 'chains-checked', isOldCopy: false });
  return { dependencies, others, missing, failed, hearOthers, checkChains };
}

t.test('readiness: after a start, an orderer is not ready until it votes', async (t) => {
  const { dependencies, failed, hearOthers, checkChains } = startOrderer();
  t.strictSame(failed(), ['quorum']);
  hearOthers();
  t.strictSame(failed(), ['start'], 'the chains of the others are still being read');
  checkChains();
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

/** It votes, and lacks the connection to one orderer. */
function startWithMissingPeer(connectSeconds: number | undefined, uptime: () => number) {
  const orderer = startOrderer({ isAwaitingConnections: awaitConnections(connectSeconds, uptime) });
  orderer.missing.add(orderer.others[0]!);
  orderer.hearOthers();
  orderer.checkChains();
  return orderer;
}

t.test('readiness: with connectSeconds, an orderer waits once for all connections', async (t) => {
  const { dependencies, others, missing, failed } = startWithMissingPeer(60, () => 1);
  t.strictSame(failed(), ['start']);
  t.match(readinessChecks(dependencies), [
    { observed: 'connections are missing' },
    { name: 'quorum', pass: true, hint: /no connection to \d/ },
  ]);
  missing.clear();
  t.strictSame(failed(), []);
  for (const peer of others) {
    missing.add(peer);
    t.strictSame(failed(), [], 'an orderer that stops or hangs up does not make it wait again');
    missing.clear();
  }
});

t.test('readiness: an orderer that never connects delays it only by connectSeconds', async (t) => {
  let uptime = 59;
  const { failed } = startWithMissingPeer(60, () => uptime);
  t.strictSame(failed(), ['start']);
  uptime = 60;
  t.strictSame(failed(), []);
  t.strictSame(startWithMissingPeer(undefined, () => 0).failed(), [], 'and not at all by default');
});
