/** Whether the chain still has a kept checkpoint, proof or position, and the reason if not. */
import t, { type Test } from 'tap';
import { Client } from '../../client/client.ts';
import { parseBlock } from '../../ledger/block.ts';
import { nodeCrypto as crypto } from '../../ledger/crypto/node.ts';
import { unavailable } from '../../proofs/log-reads.ts';
import { formatProof, verifyProof } from '../../proofs/proof.ts';
import { LogGroup, whenAvailable } from '../proofs/log-group.ts';
import { serveLog } from '../proofs/served-log.ts';
import { mailChanges } from '../support/mailed-texts.ts';
import { members } from '../support/model-chain.ts';
import { SignedChain } from '../support/signed-chain.ts';
import { TwinChain } from '../support/twin-chain.ts';

const consentersOf = (...ids: readonly number[]) => ({
  consenters: ids.map((id) => members[id - 1]!),
});

function withSigners({ blocks, config }: TwinChain): SignedChain {
  const signers = config.consenters.map(({ id }) => members[id - 1]!.signer);
  return Object.assign(new SignedChain(1), { blocks, config, signers });
}

async function connect(t: Test, chain: TwinChain): Promise<Client> {
  const { urls: orderers } = await serveLog(t, withSigners(chain));
  const trust = { crypto, genesis: chain.genesis };
  return new Client({ orderers, retryMs: 0, silenceMs: 20_000, trust });
}

/** The last consenter serves the files, so it is among the cosigners. */
async function keep(chain: TwinChain, block = chain.blocks.length - 1) {
  const group = new LogGroup(withSigners(chain));
  const parts = await whenAvailable(() =>
    group.members.at(-1)!.log.proveEntry({ block, index: 0 }),
  );
  await group.close();
  const proof = formatProof(parts, parseBlock(chain.blocks[block]!)!.data[0]!);
  return { proof, parts, checkpoint: parts.checkpoint, policy: group.policy };
}

/** The log begins with block 1. The restart is in block 4. */
const backup = new TwinChain().reconfigure({ settings: { proofs: true } }).extend(2);
const restored = (length: number) => backup.fork().restart().extend(length);
const abandoned = { ok: false, reason: 'abandoned', isReplaced: true, restartBlocks: [4] };

t.test('history: a file from after a lost change of members is abandoned', async (t) => {
  const lost = backup
    .fork()
    .reconfigure(consentersOf(1, 2, 3, 5))
    .extend(2);
  const { checkpoint, proof } = await keep(lost);
  for (const client of [await connect(t, restored(0)), await connect(t, restored(9))]) {
    const why = /^history was replaced.*restarted .* block 4/;
    t.match(await client.verifySince(checkpoint), { ...abandoned, why });
    t.match(await client.verifySince(mailChanges['wrapped and quoted']!(proof)), abandoned);
    t.match(await client.policyFor(proof).catch((error) => error), { reason: 'abandoned' });
    t.match(await client.verifySince(checkpoint.replace('\n6\n', '\n7\n')), {
      reason: 'forged',
      isReplaced: false,
    });
  }
});

t.test('history: one known signer is no evidence, but the kept policy is', async (t) => {
  const { checkpoint, policy } = await keep(backup.fork().reconfigure(consentersOf(4, 5, 6, 7)));
  const client = await connect(t, restored(3));
  t.match(await client.verifySince(checkpoint), {
    ...abandoned,
    reason: 'unproven',
    why: /checkpoint is forged/,
  });
  t.match(await client.verifySince(checkpoint, policy), abandoned);
  const unrestarted = await connect(t, backup.fork().extend(3));
  t.match(await unrestarted.verifySince(checkpoint), { reason: 'forged', isReplaced: false });
});

t.test('history: keys that were retired before a restart cannot blame it', async (t) => {
  const { checkpoint } = await keep(backup.fork().extend(9));
  const later = backup.fork().reconfigure(consentersOf(4, 5, 6, 7));
  t.match(await (await connect(t, later.fork().restart())).verifySince(checkpoint), {
    reason: 'unproven',
  });
  t.match(await (await connect(t, later)).verifySince(checkpoint), { reason: 'replaced' });
});

t.test('history: a proof is in the chain if its transaction is', async (t) => {
  const client = await connect(t, restored(1));
  const { proof, parts, checkpoint } = await keep(backup.fork().extend(3), 3);
  t.match(await client.verifySince(checkpoint), abandoned);
  t.match(await client.verifySince(proof), { ok: true, place: { block: 3, index: 0 } });
  const falseEntry = formatProof({ ...parts, entry: parts.entry.with(7, 9) }, new Uint8Array());
  t.match(await client.verifySince(falseEntry), { reason: 'forged' });

  const rekeyed = await keep(backup.fork().reconfigure(consentersOf(1, 2, 3, 5)), 3);
  t.match(await client.verifySince(rekeyed.proof), {
    reason: 'other-members',
    isReplaced: false,
    why: /get a new proof/,
  });
  t.match(await client.verifySince(rekeyed.proof, rekeyed.policy), { ok: true });
});

t.test('history: a restore may lose the beginning of the log', async (t) => {
  const plain = new TwinChain().extend();
  const { checkpoint } = await keep(plain.fork().reconfigure({ settings: { proofs: true } }));
  const client = await connect(t, plain.restart().reconfigure({ settings: { proofs: true } }));
  t.match(await client.verifySince(checkpoint), { ...abandoned, restartBlocks: [2] });
  const trade = new TwinChain({ channel: 'trade' }).reconfigure({ settings: { proofs: true } });
  t.match(await client.verifySince((await keep(trade)).checkpoint), {
    reason: 'other-chain',
    isReplaced: false,
  });
});

t.test('policyFor: finds the policy of an old and of a new proof', async (t) => {
  const chain = backup.fork();
  const old = await keep(chain, 2);
  const today = await keep(chain.reconfigure(consentersOf(4, 5, 6, 7)), 2);
  const client = await connect(t, chain);
  for (const { proof, policy } of [old, today]) t.equal(await client.policyFor(proof), policy);
  t.match(verifyProof(crypto, old.proof, today.policy), { why: /get policy --for/ });
});

t.test('isInChain: a follower finds the last block that a restore has kept', async (t) => {
  const lost = await connect(t, backup.fork().extend(4));
  const positions: string[] = [];
  for await (const each of lost.transactionStream({ from: 2, until: 7 }))
    positions.push(each.position);
  const client = await connect(t, restored(1));
  t.strictSame(await Promise.all(positions.map((each) => client.isInChain(each))), [
    true,
    true,
    ...Array(4).fill(false),
  ]);
  await t.rejects(client.isInChain('3'), TypeError);
});

t.test('history: restored orderers that wait for their restart call no file forged', async (t) => {
  const { checkpoint } = await keep(
    backup
      .fork()
      .reconfigure(consentersOf(1, 2, 3, 5))
      .extend(),
  );
  const { urls, orderers } = await serveLog(t, withSigners(backup));
  const trust = { crypto, genesis: backup.genesis };
  const client = new Client({ orderers: urls, retryMs: 0, silenceMs: 20_000, trust });
  t.match(await client.verifySince(checkpoint), { reason: 'forged' });
  for (const { main, log } of orderers)
    main.transparencyLog = {
      readCheckpoint: async () => unavailable('No quorum cosigns.'),
      proveEntry: (place) => log.proveEntry(place),
      proveEntries: (places) => log.proveEntries(places),
      readTile: (tile) => log.readTile(tile),
    };
  await t.rejects(client.verifySince(checkpoint), /No quorum cosigns/);
});
