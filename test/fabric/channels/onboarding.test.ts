/** Copies a real chain of Fabric's Raft orderers, up to the config block that an orderer joins with. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { diskFolder } from '../../../base/io/disk.ts';
import type { ChainSource } from '../../../fabric/channels/chain-download.ts';
import { createChannelFolder, joinFile } from '../../../fabric/channels/channel-folder.ts';
import { copyChain } from '../../../fabric/channels/onboarding.ts';
import { encodeBlock, parseBlock } from '../../../ledger/block.ts';
import {
  certificateMetadata,
  consenterMetadata,
  metadataValue,
} from '../../../ledger/certificate.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { openStore } from '../../../ledger/store/disk-store.ts';
import { genesisFile } from '../../../orderer/host/channels/channel-folders.ts';
import { raftChain } from '../../support/raft-chain.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { fabricChain, fabricGenesis } from '../../support/vectors.ts';
import { source } from '../support/chain-source.ts';

async function joinAt8(
  t: Test,
  sources: readonly ChainSource[],
  signal = new AbortController().signal,
) {
  const root = await makeTempFolder(t);
  const folder = await createChannelFolder(root, 'mychannel', raftChain[8]!);
  const logged: unknown[] = [];
  const heights: number[] = [];
  await copyChain({
    folder,
    joinBlock: raftChain[8]!,
    isSelf: () => true,
    sources,
    signal,
    log: (entry) => logged.push(entry),
    onHeight: (height) => heights.push(height),
    onFatal: (error) => t.fail(error.message),
  });
  return { folder, logged, heights };
}

t.test("onboarding: copies the chain of Fabric's Raft orderers", async (t) => {
  const { folder, heights } = await joinAt8(t, [source('a', raftChain, 3)]);
  t.equal(heights.at(-1), 9);
  t.notOk(existsSync(join(folder, joinFile)));
  t.ok(readFileSync(join(folder, genesisFile)).equals(raftChain[0]!));
  t.ok(existsSync(join(folder, 'journal')), 'it has lost no votes in this channel');
  const store = await openStore({ home: diskFolder(folder), crypto: nodeCrypto });
  const copied = await store.blocks(0, 20, 1 << 20);
  t.ok(Buffer.concat(copied).equals(Buffer.concat(raftChain)));
  await store.close();
});

t.test('onboarding: ignores an orderer with another chain', async (t) => {
  const other = source('other', [fabricGenesis, ...fabricChain(1), ...raftChain.slice(7)]);
  const { heights, logged } = await joinAt8(t, [other, source('a', raftChain)]);
  t.equal(heights.at(-1), 9);
  const why = /another block 6/;
  t.match(logged[0], { level: 'warn', address: 'other', why });
});

t.test('onboarding: a silent orderer does not shorten the requests to others', async (t) => {
  let [nowMs, silentCount] = [0, 0];
  t.capture(performance, 'now', () => nowMs);
  const timeOut = async () => {
    nowMs += 30_000;
    silentCount++;
    return [];
  };
  const [silent, correct] = [{ ...source('silent', []), headers: timeOut }, source('a', raftChain)];
  const requests = t.capture(correct, 'headers', correct.headers);
  await joinAt8(t, [silent, correct]);
  t.strictSame([silentCount, requests().length], [1, 1]);
});

t.test('onboarding: does not keep a block 0 that has the config of another channel', async (t) => {
  const forged = encodeBlock({
    ...parseBlock(raftChain[0]!)!,
    data: parseBlock(fabricGenesis)!.data,
  });
  // While no time passes, the first source stays the preferred one.
  t.capture(performance, 'now', () => 0);
  const liar = source('liar', [forged, ...raftChain.slice(1)]);
  const { folder, logged } = await joinAt8(t, [liar, source('a', raftChain)]);
  t.ok(readFileSync(join(folder, genesisFile)).equals(raftChain[0]!));
  t.match(logged[0], { address: 'liar', why: /valid genesis/ });
});

t.test("onboarding: one orderer cannot pass the joined block off as one of Fabric's", async (t) => {
  // The administrator's copy shows that Verbatim's orderers ordered it. The source's has one signature.
  const value = metadataValue(8, consenterMetadata({ sequence: 1, timeMs: Date.UTC(2024, 0) }));
  const own = encodeBlock({
    ...parseBlock(raftChain[8]!)!,
    metadata: certificateMetadata(value, [], 8),
  });
  const closing = new AbortController();
  const root = await makeTempFolder(t);
  const folder = await createChannelFolder(root, 'mychannel', own);
  const reasons: unknown[] = [];
  await copyChain({
    ...{ folder, joinBlock: own, isSelf: () => true, signal: closing.signal, onHeight: () => {} },
    sources: [source('liar', raftChain)],
    log: ({ why }) => {
      reasons.push(why);
      closing.abort();
    },
    onFatal: (error) => t.fail(error.message),
  });
  t.match(reasons, [/block 8 has other metadata/]);
  t.notOk(existsSync(join(folder, 'journal')));
});

t.test('onboarding: ends when the channel is closed', async (t) => {
  const closing = new AbortController();
  const empty = source('empty', []);
  const headers = async () => {
    closing.abort();
    return [];
  };
  const { folder } = await joinAt8(t, [{ ...empty, headers }], closing.signal);
  t.ok(existsSync(join(folder, joinFile)), 'the next start continues');
  await joinAt8(t, [], closing.signal);
});
