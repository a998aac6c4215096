/** Which folders an orderer keeps, brings back and deletes when it leaves and joins channels. No channel runs. */
import { cpSync, existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { toHex } from '../../../base/text.ts';
import { initNetwork } from '../../../cli/network/create-network.ts';
import { genesisFile, keyFile, readGenesisFile } from '../../../cli/network/home.ts';
import { type Deletion, deletionMessage } from '../../../ledger/channel-deletion.ts';
import { foundedBlocks } from '../../../ledger/consortium/history.ts';
import { changeOf, foundingOf } from '../../../ledger/consortium/terms.ts';
import { nodeCrypto as crypto } from '../../../ledger/crypto/node.ts';
import { empty } from '../../../ledger/protobuf.ts';
import { restartRequest } from '../../../ledger/updates/update.ts';
import { loadIdentity } from '../../../orderer/files/identity.ts';
import { ChannelRegistry } from '../../../orderer/host/channels/channel-registry.ts';
import { deleteExpired, keptFolderIn } from '../../../orderer/host/rest/kept-channels.ts';
import { followList } from '../../../orderer/host/rest/listed-channels.ts';
import { createParticipation, keptForMs } from '../../../orderer/host/rest/participation.ts';
import {
  alpha,
  ConfigChain,
  headers,
  newKey,
  three,
} from '../../ledger/consortium/config-chain.ts';
import { makeFurtherGenesis } from '../../networks/further-channels.ts';
import { termsOf } from '../../support/consortium-parties.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';

const network = join(await makeTempFolder(t), 'network');
const defaults = { channel: 'main', writers: 'listed', durability: 'sync' } as const;
await initNetwork(network, { ...defaults, orderers: 1, basePort: 8001 });
const owned = new ConfigChain(readGenesisFile(network));
const administrator = loadIdentity(keyFile(network, 'admin'));
const trade = makeFurtherGenesis(network, 'trade');
const doNothing = async () => {};

async function openOrderer(t: Test, first: ConfigChain, id = 1) {
  const further = createParticipation({
    config: { id, home: await makeTempFolder(t), genesis: genesisFile(network) },
    firstChannel: 'main',
    readFirstConfig: () => first.config,
    registry: new ChannelRegistry(),
    createChannel(name) {
      const summary = { name, status: 'active', height: 1, checks: [] } as const;
      return { hosted: { name, summary, running: undefined, open: doNothing, close: doNothing } };
    },
    log: () => {},
  });
  const { port, parent } = further;
  const approve = async (changes: Partial<Deletion> = {}, signer = administrator) => {
    const deletion = { network: toHex(owned.config.hash), orderer: id, channel: 'trade' };
    return signer.sign(
      deletionMessage({ ...deletion, challenge: await port.challenge(), ...changes }),
    );
  };
  const has = (file: string): boolean => existsSync(join(parent, 'trade', file));
  return { id, further, port, parent, approve, has };
}

t.test(
  'participation: without the key, a folder is kept for a week, whatever follows',
  async (t) => {
    const { port, parent, has, approve } = await openOrderer(t, owned);
    const beginMs = Date.now();
    await port.join(trade);
    writeFileSync(join(parent, 'trade/history'), '');
    await port.remove('trade');
    for (const block of [trade, makeFurtherGenesis(network, 'trade')]) {
      await port.join(block);
      await port.remove('trade');
    }
    await port.join(makeFurtherGenesis(network, 'trade'));
    await port.remove('trade', await approve());
    t.strictSame(await deleteExpired(parent, beginMs + keptForMs - 1), []);
    await port.join(trade);
    t.ok(has('history') && has('journal'), 'its block 0 brings it back');
    await port.remove('trade');
    t.equal((await deleteExpired(parent, Date.now() + keptForMs + 1000)).length, 2);
    await port.join(trade);
    t.notOk(has('history') || has('journal'));
  },
);

t.test('participation: an approval deletes one channel at one orderer, once', async (t) => {
  const { port, parent, has, approve } = await openOrderer(t, owned);
  await port.join(trade);
  for (const changes of [{ orderer: 2 }, { channel: 'shop' }, { network: '00' }])
    await t.rejects(port.remove('trade', await approve(changes)), /approval is outdated/);
  await t.rejects(port.remove('trade', await approve({}, newKey())), /approval is outdated/);
  const approval = await approve();
  await port.remove('trade', approval);
  t.notOk(has('.') || existsSync(keptFolderIn(parent)));
  await port.join(trade);
  t.notOk(has('journal'), 'it knows that it may have voted');
  await t.rejects(port.remove('trade', approval), /approval is outdated/);
});

t.test('participation: a kept journal does not come back after later votes', async (t) => {
  const { port, parent, has, approve } = await openOrderer(t, owned);
  await port.join(trade);
  await port.remove('trade');
  const kept = join(keptFolderIn(parent), readdirSync(keptFolderIn(parent))[0]!);
  await port.join(trade);
  // As if a restore had put the channel beside its kept folder.
  cpSync(join(parent, 'trade'), kept, { recursive: true });
  await port.remove('trade', await approve());
  await port.join(trade);
  t.notOk(has('journal'));
});

t.test('participation: in a consortium, the list of the first channel decides', async (t) => {
  const main = ConfigChain.found();
  const [blocks, configs] = [[main.block], [main.config]];
  const record = (result: string) => {
    t.equal(result, 'applied');
    blocks.push(main.block);
    configs.push(main.config);
  };
  const answers: Uint8Array[] = [];
  const peerFetch = async () =>
    new Response(Buffer.from(answers.shift() ?? empty), {
      headers: { 'content-type': 'application/octet-stream' },
    });
  const follow = (orderer: Awaited<ReturnType<typeof openOrderer>>, isRecovering = false) =>
    followList(
      { configs, isRecovering, readBlock: async (number) => blocks[number]! },
      { ...orderer, peerFetch, signal: new AbortController().signal, log: () => {} },
    );
  const joinsAsNew = async (id: number, isRecovering = false) => {
    const orderer = await openOrderer(t, main, id);
    t.ok(await follow(orderer, isRecovering));
    return orderer.has('journal');
  };
  const channels = [{ name: 'trade', genesis: empty }];
  const listing = changeOf(main.config, { ...main.agreed, channels });
  record(main.apply(termsOf(crypto, [listing, foundingOf('trade', main.agreed)]), three));
  const orderer = await openOrderer(t, main);
  const { port, parent, has } = orderer;
  await follow(orderer);
  t.ok(has('journal'));
  await t.rejects(port.remove('trade'), /consortium/);
  await t.rejects(port.join(makeFurtherGenesis(network, 'shop')), /consortium/);

  const emptied = await openOrderer(t, main);
  cpSync(parent, emptied.parent, { recursive: true });
  rmSync(join(emptied.parent, 'trade'), { recursive: true });
  await follow(emptied);
  t.notOk(emptied.has('journal'), 'an orderer that has lost the folder may have voted');
  t.notOk(await joinsAsNew(1, true), 'and so may a restored one');
  const request = { id: 1, nonce: new Uint8Array(24).fill(1), signer: alpha.orderer };
  record(main.submit(restartRequest(crypto, main.block, request, headers)));
  t.strictSame([await joinsAsNew(1), await joinsAsNew(2)], [false, true], 'also once readmitted');

  // A config that lists a channel from before the consortium has only its hash.
  answers.push(trade, foundedBlocks(crypto, blocks[1]!)[0]!);
  blocks[1] = blocks[0]!;
  t.notOk(await joinsAsNew(2));
  t.strictSame(answers, [], 'it passes over the block 0 of a liar');

  record(main.apply(main.propose({ channels: [] }), three));
  await follow(orderer);
  t.notOk(has('.'));
  await deleteExpired(parent, Number.MAX_SAFE_INTEGER);
  t.match(readdirSync(keptFolderIn(parent)), [/^trade\./], 'only the operator deletes it');
});
