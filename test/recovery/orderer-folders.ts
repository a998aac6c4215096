/** Folders of orderers on a real disk, which run in this process with connections in memory. */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { diskFolder } from '../../base/io/disk.ts';
import { makeGenesis } from '../../ledger/config/genesis.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { encodeEnvelope, encodeList, encodePayload } from '../../ledger/envelope.ts';
import { createStore } from '../../ledger/store/disk-store.ts';
import { whenDurable } from '../../ledger/store/when-durable.ts';
import { readGenesis } from '../../ledger/verify/audit.ts';
import { epochFromBlock } from '../../orderer/epoch/epoch.ts';
import { formatFileName } from '../../orderer/files/stored-format.ts';
import { genesisFile } from '../../orderer/host/channels/channel-folders.ts';
import {
  type ChannelHost,
  type OpenChannel,
  openChannel,
} from '../../orderer/host/channels/open-channel.ts';
import { readGenesisFile } from '../../orderer/host/rest/channel-kind.ts';
import { createJournal } from '../../orderer/journal/disk-journal.ts';
import { createAllocator, verifyJournal } from '../../orderer/journal/verify-journal.ts';
import { createIncarnation } from '../../orderer/recovery/incarnation.ts';
import { randomNonce } from '../../orderer/runtime/nonces.ts';
import { nullTransport } from '../../orderer/transport/transport.ts';
import { copyLiveFolder } from '../support/live-copy.ts';
import { MemoryNetwork } from '../support/memory-transport.ts';
import { administrator, envelopeOptions, members } from '../support/model-chain.ts';

/** Small, so that a few votes fill several segments. */
export const segmentBytesMin = 32 << 10;
const ids = [1, 2, 3];

export type RunningOrderer = OpenChannel & { close(): Promise<void> };

/** Opens the folder as the host does. Without a transport, the orderer reaches no other one. */
export async function startOrderer(
  home: string,
  id: number,
  host: Partial<ChannelHost> = {},
  copiedFolder: 'recover' | 'vote' = 'recover',
): Promise<RunningOrderer> {
  const closers: (() => unknown)[] = [];
  const close = async (): Promise<void> => {
    for (const closer of closers.splice(0).reverse()) await closer();
  };
  const { block, config } = readGenesisFile(join(home, genesisFile));
  const times = { tickMs: 10, viewTimeoutMs: 5_000, paceMs: 10, sealMs: 10 };
  const settings = {
    ...{ id, home, name: config.channel, segmentBytesMin, poolBytes: 1 << 24, workers: 0 },
    ...({ durability: 'sync', copiedFolder } as const),
    ...{ ...times, counter: { socket: join(home, 'no-counter') } },
  };
  const opening = openChannel(settings, block, {
    remoteChains: { addresses: () => [], addressesOf: () => [], open: undefined as never },
    signer: () => members[id - 1]!.signer,
    transport: () => nullTransport,
    log() {},
    reopen() {},
    onFatal(error) {
      throw error;
    },
    onOpened: (closer) => closers.push(closer),
    ...host,
  });
  await opening.catch(close);
  return { ...(await opening), close };
}

/** Copies the folder of an idle orderer, as its crash would leave it. */
async function copyWhenIdle(home: string, id: number, { store }: OpenChannel, copy: string) {
  await whenDurable(store);
  const { hash: genesis } = readGenesis(nodeCrypto, readFileSync(join(home, genesisFile)));
  for (let isIdle = false; !isIdle; await sleep(20)) {
    copyLiveFolder(home, copy);
    const journal = diskFolder(join(copy, 'journal'));
    const found = await verifyJournal(
      journal,
      { orderer: id, genesis },
      createAllocator().allocate,
    );
    const groups = found.kind === 'intact' ? found.segments.flatMap(({ scan }) => scan.groups) : [];
    const { serial, group } = groups.at(-1)?.header ?? {};
    isIdle = readdirSync(join(copy, 'mark')).includes(`journal-${serial}-${group}`);
    if (!isIdle) await diskFolder(copy).remove('');
  }
}

/**
 * Lets three orderers of the fault model `crash` order transactions in two runs. Returns the folders of
 * the first two as a crash leaves them, and that of the first one some transactions earlier.
 */
export async function createFolders(parent: string, channel: string) {
  const consenters = members.slice(0, ids.length).map(({ counter: _, ...member }) => member);
  const block = makeGenesis({
    ...{ channel, consenters, writers: 'anyone', administrators: [administrator.identity] },
    ...{ settings: { faultModel: 'crash' }, ...envelopeOptions },
  });
  const { id: genesis, board } = epochFromBlock(nodeCrypto, block);
  const pathOf = (name: string | number): string => join(parent, `${channel}-${name}`);
  for (const id of ids) {
    const home = diskFolder(pathOf(id));
    mkdirSync(home.path);
    writeFileSync(join(home.path, genesisFile), block);
    writeFileSync(join(home.path, formatFileName), '6\n');
    await Promise.all([createIncarnation(home), createStore(home)]);
    await createJournal({ folder: home.folder('journal'), orderer: id, genesis, segmentBytesMin });
  }
  const run = async (use: (orderers: RunningOrderer[]) => Promise<void>): Promise<void> => {
    const network = new MemoryNetwork({ n: ids.length, registerCount: board.registerCount });
    const orderers = await Promise.all(
      ids.map((id) =>
        startOrderer(pathOf(id), id, { transport: (_, self) => network.transport(self) }),
      ),
    );
    await use(orderers).finally(() => Promise.all(orderers.map(({ close }) => close())));
  };
  const order = async ([first]: RunningOrderer[], count: number): Promise<void> => {
    for (let index = 0; index < count; index++) {
      const fields = { type: 0, channel, timestampMs: 0, creator: administrator.identity };
      const payload = encodePayload({ ...fields, nonce: randomNonce(24), data: randomNonce(24) });
      const list = encodeList([encodeEnvelope(payload, administrator.signer.sign(payload))]);
      await first!.epochs.channel.admission.submit(list, { wait: 'certified', timeoutMs: 60_000 });
    }
    const { channel: running } = first!.epochs;
    await running.deliver.waitForHeight(running.certifiedHeight, 60_000);
  };
  const folders = { own: pathOf('own'), earlier: pathOf('earlier'), other: pathOf('other') };
  await run((orderers) => order(orderers, 4));
  await run(async (orderers) => {
    await order(orderers, 6);
    await copyWhenIdle(pathOf(1), 1, orderers[0]!, folders.earlier);
    await order(orderers, 3);
    await copyWhenIdle(pathOf(1), 1, orderers[0]!, folders.own);
    await copyWhenIdle(pathOf(2), 2, orderers[1]!, folders.other);
  });
  return folders;
}
