/** Orderers that may have lost votes recover and vote again, in one process. */
import { randomBytes } from 'node:crypto';
import t, { type Test } from 'tap';
import { channelConfig } from '../../ledger/config/config.ts';
import { approveRestart, operatorRestartBlock } from '../../ledger/config/operator-restart.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { splitList } from '../../ledger/envelope.ts';
import { validateUpdate } from '../../ledger/updates/update.ts';
import { readGenesis } from '../../ledger/verify/audit.ts';
import type { ApiDependencies } from '../../orderer/api-adapter/dependencies.ts';
import { readinessChecks } from '../../orderer/api-adapter/readiness-checks.ts';
import type { Channel } from '../../orderer/channel/channel.ts';
import { Metrics } from '../../orderer/observability/metrics.ts';
import { AmnesiaRecovery } from '../../orderer/reconfiguration/amnesia-recovery.ts';
import { hasVotingQuorum } from '../../orderer/reconfiguration/observer-mode.ts';
import { OwnCounter } from '../../orderer/reconfiguration/own-counter.ts';
import { TestCluster, type TestOrderer } from '../support/test-cluster.ts';
import { until } from '../support/until.ts';

const certified = { wait: 'certified', timeoutMs: 60_000 } as const;

async function startCluster(t: Test, n = 4): Promise<TestCluster> {
  const cluster = new TestCluster(n);
  t.teardown(() => cluster.close());
  for (let self = 0; self < n; self++) await cluster.start(self);
  return cluster;
}

/** Restarts an orderer with a damaged journal. */
async function loseVotes(cluster: TestCluster, self: number): Promise<void> {
  const kept = cluster.crash(self);
  kept.journal.damage('damaged by the test');
  const starting = cluster.start(self, kept);
  cluster.heal(self);
  await starting;
}

const isVoting = (orderer: TestOrderer | undefined): boolean =>
  orderer?.channel.consensus.recovering === false;

t.test('amnesia recovery: an orderer votes again in a new epoch (H4)', async (t) => {
  const cluster = await startCluster(t);
  await cluster.orderers[1]?.channel.admission.submit(cluster.list('before'), certified);
  for (const self of [2, 0]) {
    await loseVotes(cluster, self);
    t.notOk(isVoting(cluster.orderers[self]), `orderer ${self} does not vote`);
    await until(() => isVoting(cluster.orderers[self]));
  }
  t.equal(cluster.orderers[0]?.channel.config.sequence, 2);
  cluster.crash(3);
  const after = await cluster.orderers[1]?.channel.admission.submit(
    cluster.list('after'),
    certified,
  );
  t.match(
    after?.item(0),
    { status: 'certified' },
    'both recovered orderers are needed for a quorum',
  );
});

t.test('amnesia recovery: votes may be lost again during the recovery (H4)', async (t) => {
  const cluster = await startCluster(t);
  await loseVotes(cluster, 2);
  await loseVotes(cluster, 2);
  const kept = cluster.crash(2);
  await cluster.start(2, kept);
  cluster.heal(2);
  t.notOk(isVoting(cluster.orderers[2]), 'still recovering');
  // A restart is only granted some time after the previous one.
  cluster.clockOffsetMs += 10_000;
  await until(() => isVoting(cluster.orderers[2]));
});

t.test('amnesia recovery: a power cut during the start does not hide the loss (H4)', async (t) => {
  const cluster = await startCluster(t);
  // In a later epoch, a new journal begins with a record of that epoch.
  await loseVotes(cluster, 2);
  await until(() => isVoting(cluster.orderers[2]));
  const damaged = cluster.crash(2);
  damaged.journal.damage('damaged by the test');
  await new Promise<void>((onAsked) => {
    cluster.findStandbyCause = () => new Promise(() => onAsked());
    void cluster.start(2, damaged);
  });
  cluster.findStandbyCause = undefined;
  const { journal } = cluster.orderers[2] as TestOrderer;
  await new Promise<void>((resolve) => journal.whenDurable(resolve));
  t.notOk(isVoting(await cluster.start(2, cluster.crash(2))));
});

t.test('amnesia recovery: after too many losses, a restart block is needed (H4)', async (t) => {
  const cluster = await startCluster(t);
  await cluster.orderers[0]?.channel.admission.submit(cluster.list('before'), certified);
  await until(() => cluster.orderers.every((orderer) => orderer?.store.durableHeight === 2));
  await Promise.all([loseVotes(cluster, 1), loseVotes(cluster, 2)]);
  const shortWait = { wait: 'certified', timeoutMs: 300 } as const;
  const answer = await cluster.orderers[0]?.channel.admission.submit(
    cluster.list('lost'),
    shortWait,
  );
  t.match(answer, { isComplete: false });
  t.ok(cluster.orderers.every((orderer) => orderer?.store.height === 2));

  const newest = await cluster.orderers[3]?.store.block(1);
  const { config } = readGenesis(nodeCrypto, cluster.genesisBlock);
  const administrator = { id: 1, signer: cluster.client.signer };
  const block =
    newest?.kind === 'block'
      ? operatorRestartBlock(nodeCrypto, config, newest.bytes, [administrator])
      : undefined;
  // The fourth orderer does not get the block, and fetches it.
  for (const self of [0, 1, 2]) {
    const kept = cluster.crash(self);
    await cluster.start(self, kept, block);
    cluster.heal(self);
  }
  await until(() => cluster.orderers.every(isVoting));
  const after = await cluster.orderers[3]?.channel.admission.submit(
    cluster.list('after'),
    certified,
  );
  t.match(after?.item(0), { status: 'certified' });
  const kept = cluster.crash(2);
  kept.journal.damage('damaged again');
  await cluster.start(2, kept, block);
  t.notOk(isVoting(cluster.orderers[2]), 'the same block does not help after another loss');
});

t.test('operator restart: running orderers vote again after two rounds', async (t) => {
  const cluster = await startCluster(t);
  const { signer } = cluster.client;
  const { config } = readGenesis(nodeCrypto, cluster.genesisBlock);
  const restartOf = (self: number) => cluster.orderers[self]!.epochs.restart;
  const approve = (self: number, block: Uint8Array, by = signer) =>
    approveRestart(nodeCrypto, by, block, restartOf(self).challenge);
  await cluster.orderers[0]?.channel.admission.submit(cluster.list('before'), certified);
  await until(() => cluster.orderers.every((orderer) => orderer?.store.durableHeight === 2));
  const newest = (await cluster.orderers[3]!.store.blocks(1, 1, 1))[0]!;
  const block = operatorRestartBlock(nodeCrypto, config, newest, [{ id: 1, signer }]);
  t.match(await restartOf(0).announce(block, approve(0, block)), /a quorum .*is voting/);

  const ofEarlierProcess = approve(1, block);
  await Promise.all([loseVotes(cluster, 1), loseVotes(cluster, 2)]);
  await until(() => cluster.orderers.every((orderer) => !hasVotingQuorum(orderer!.channel)));
  t.match(await restartOf(1).announce(block, ofEarlierProcess), /no administrator has approved/);
  const byOrderer = approve(1, block, cluster.signers[1]);
  t.match(await restartOf(1).announce(block, byOrderer), /no administrator has approved/);
  const early = operatorRestartBlock(nodeCrypto, config, cluster.genesisBlock, [{ id: 1, signer }]);
  t.match(await restartOf(1).announce(early, approve(1, early)), /expected block 2, got block 1/);

  for (const self of [0, 1, 2, 3])
    t.equal(await restartOf(self).announce(block, approve(self, block)), undefined);
  t.notOk(cluster.orderers.some(isVoting), 'the intact orderers have left the old epoch, too');
  // The others fetch the block from this one.
  t.equal(await restartOf(0).append([newest, block]), undefined);
  await until(() => cluster.orderers.every(isVoting));
  t.equal(await restartOf(1).append([block]), undefined, 'a block that it has is no error');
  const { channel } = cluster.orderers[3]!;
  t.match((await channel.admission.submit(cluster.list('after'), certified))?.item(0), {
    status: 'certified',
    place: { block: 3 },
  });
  t.match(await restartOf(1).append([early]), /another block 1/);
});

t.test('amnesia recovery: a request of an earlier process does not count (H4)', async (t) => {
  const cluster = new TestCluster(4);
  const { genesisBlock, signers } = cluster;
  const requests: Uint8Array[] = [];
  const channel = {
    epoch: { configBlock: genesisBlock, config: channelConfig(nodeCrypto, genesisBlock) },
    signer: signers[0],
    pool: { uncertifiedBatches: [] },
    admission: {
      submit: async (list: Uint8Array) => void requests.push(...(splitList(list) ?? [])),
    },
  } as unknown as Channel;
  const isSelf = ({ id }: { readonly id: number }) => id === 1;
  const onFatal = (error: Error) => t.error(error);
  const dependencies = {
    isSelf,
    crypto: nodeCrypto,
    random: randomBytes,
    clock: Date.now,
    onFatal,
    log: () => {},
    counter: new OwnCounter({ isSelf, onFatal, metrics: new Metrics() }),
  };
  const [before, after] = [new AmnesiaRecovery(dependencies), new AmnesiaRecovery(dependencies)];
  for (const recovery of [before, after]) recovery.requestRestart(channel);
  await until(() => requests.length === 2);
  const [first, second] = requests.map((request) =>
    validateUpdate(nodeCrypto, genesisBlock, request, 0),
  );
  t.ok(
    first?.kind === 'update' && before.isGranted(first.config) && !after.isGranted(first.config),
  );
  t.ok(second?.kind === 'update' && after.isGranted(second.config));
});

t.test('amnesia recovery: log and status say why an orderer waits, and how long', async (t) => {
  const logged: { message?: string; why?: string }[] = [];
  const cluster = new TestCluster(4, { log: (entry) => logged.push(entry) });
  t.teardown(() => cluster.close());
  for (const self of [0, 1, 2, 3]) await cluster.start(self);
  const findWait = () =>
    logged.findLast(
      ({ message, why }) => /has to wait/.test(message!) && /within a day/.test(why!),
    );
  for (let losses = 0; findWait() === undefined; losses++) {
    if (losses > 8) return t.fail('the log names no wait');
    cluster.clockOffsetMs += 10_000;
    await loseVotes(cluster, 2);
    await until(() => isVoting(cluster.orderers[2]) || findWait() !== undefined);
  }
  const wait = /consenter 3 .* \d times .* day.* in \d+ s/;
  t.match(findWait(), { why: wait });
  const dependencies = { ...cluster.orderers[2], readinessMonitor: { lagOf: () => 0 } };
  const readHint = () =>
    readinessChecks(dependencies as unknown as ApiDependencies).find(
      ({ name }) => name === 'recovering',
    )!.hint!;
  await until(() => !/quorum/.test(readHint()));
  return t.match(readHint(), wait);
});
