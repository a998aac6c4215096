/** Channels whose thread, connection or creation is interrupted. */
import { existsSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import t from 'tap';
import { toHex } from '../../../base/text.ts';
import {
  createChannelFolder,
  joinFile,
  listChannelFolders,
} from '../../../fabric/channels/channel-folder.ts';
import { copyChain } from '../../../fabric/channels/onboarding.ts';
import { parseBlock } from '../../../ledger/block.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { epochFromBlock } from '../../../orderer/epoch/epoch.ts';
import { raftChain } from '../../support/raft-chain.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { FabricOrderers } from '../support/registrars.ts';

t.test('channel thread: survives a connection with too many bytes', async (t) => {
  const network = await FabricOrderers.start(t);
  const { registrar, port } = network.orderers[0]!;
  await registrar.join(network.configBlock);
  const [channel] = registrar.channels;
  // The length of a record, its header, the type of the message, the cluster, and far too much.
  const first = Buffer.alloc(20_000);
  first.writeUInt32LE(100);
  first.write(toHex(epochFromBlock(nodeCrypto, network.configBlock).id), 4 + 32 + 1, 'hex');
  const { port: number } = port.address() as { port: number };
  const socket = connect(number, '127.0.0.1');
  socket.on('error', () => {});
  socket.write(first);
  await new Promise((resolve) => socket.on('close', resolve));
  t.equal((await channel!.blocks(0, 1, 1 << 20)).length, 1, 'the thread still runs');
  t.equal(channel!.status, 'active');
});

t.test('channel thread: gets no envelopes before it is open again', async (t) => {
  const network = await FabricOrderers.start(t);
  const { registrar } = network.orderers[0]!;
  await registrar.join(network.configBlock);
  const [channel] = registrar.channels;
  await Promise.all([channel!.hosted.close(), channel!.hosted.close()]);
  t.equal(channel!.status, 'inactive');
  const opening = channel!.hosted.open();
  t.match(await channel!.order(network.envelope('early')), { why: /is not running/ });
  await opening;
  t.equal(channel!.status, 'active');
});

t.test('channel folders: several are created at the same time', async (t) => {
  const folder = await makeTempFolder(t);
  const names = ['a', 'b', 'c'];
  await Promise.all(names.map((name) => createChannelFolder(folder, name, raftChain[0]!)));
  t.strictSame(await listChannelFolders(folder), names);
  for (const name of names) t.ok(existsSync(join(folder, name, 'journal')));
});

t.test('onboarding: continues after a crash before its last step', async (t) => {
  const joinBlock = raftChain[8]!;
  const folder = await createChannelFolder(await makeTempFolder(t), 'mychannel', joinBlock);
  const copy = (chain: readonly Uint8Array[]): Promise<void> =>
    copyChain({
      folder,
      joinBlock,
      sources: [
        {
          name: 'a',
          blocks: async (from, count) =>
            chain.slice(from, from + count).map((block) => Uint8Array.from(block)),
          headers: async (from, to) =>
            chain.slice(from, to).map((block) => parseBlock(block)!.header),
        },
      ],
      signal: new AbortController().signal,
      log: () => {},
      isSelf: () => true,
      onHeight: () => {},
      onFatal: (error) => t.fail(error.message),
    });
  await copy(raftChain);
  writeFileSync(join(folder, joinFile), joinBlock);
  await copy([]);
  t.notOk(existsSync(join(folder, joinFile)));
});
