import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import {
  createChannelFolder,
  listChannelFolders,
  readGenesisBlock,
} from '../../../fabric/channels/channel-folder.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { fabricGenesis } from '../../support/vectors.ts';

t.test('channel folders: those of channels are listed', async (t) => {
  const folder = await makeTempFolder(t);
  for (const name of ['mychannel', 'chains'])
    await createChannelFolder(folder, name, fabricGenesis);
  // A disk has this folder, and an interrupted call leaves the other one.
  for (const name of ['lost+found', '.unfinished']) mkdirSync(join(folder, name));
  t.strictSame(await listChannelFolders(folder), ['chains', 'mychannel']);
});

t.test(
  'channel folders: what charts and an unused orderer of Fabric leave is ignored',
  async (t) => {
    const [folder, volume] = [await makeTempFolder(t), await makeTempFolder(t)];
    for (const name of ['chains', 'index', 'pendingops/join', 'etcdraft/wal', 'msp', '..data'])
      mkdirSync(join(folder, name), { recursive: true });
    for (const name of ['index/CURRENT', 'notes']) writeFileSync(join(folder, name), '');
    symlinkSync(
      await createChannelFolder(volume, 'mychannel', fabricGenesis),
      join(folder, 'mychannel'),
    );
    await createChannelFolder(folder, 'msp', fabricGenesis);
    t.strictSame(await listChannelFolders(folder), ['msp', 'mychannel']);
  },
);

t.test('channel folders: a channel that would be missed is an error', async (t) => {
  const folder = await makeTempFolder(t);
  mkdirSync(join(folder, 'chains/trade'), { recursive: true });
  await t.rejects(listChannelFolders(folder), {
    message: /chains: trade\..*FileLedger\.Location/,
  });
});

t.test('channel folders: a channel without block 0 is listed, and cannot be opened', async (t) => {
  const folder = await makeTempFolder(t);
  const channelFolder = await createChannelFolder(folder, 'mychannel', fabricGenesis);
  rmSync(join(channelFolder, 'genesis.block'));
  t.strictSame(await listChannelFolders(folder), ['mychannel']);
  await t.rejects(readGenesisBlock(channelFolder), {
    message: /mychannel .* has no genesis\.block/,
  });
});
