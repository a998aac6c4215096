/**
 * `npm run lying-orderer`: replaces orderer 1 of the local network by one that lies, until Ctrl-C. It has
 * the key and the ledger of that orderer.
 *
 * - To other orderers it sends votes for blocks that do not exist, and proposals to only some.
 * - To gateways it sends forged blocks, old blocks or none, and it drops their writes.
 * - It writes into the chain as if it were a gateway.
 */

import { once } from 'node:events';
import { blocksType } from '../../api/http/media-types.ts';
import { pidFileIn } from '../../cli/machine/launch.ts';
import { writePidFile } from '../../cli/machine/processes.ts';
import {
  apiPort,
  networkHome,
  openNetwork,
  ordererHome,
  ordererKeyFile,
  ordererMsp,
} from '../../cli/network/home.ts';
import { settingsFile } from '../../cli/network/orderer-settings.ts';
import { supervise } from '../../cli/network/orderers.ts';
import { createEnvelope } from '../../client/sign/create-envelope.ts';
import { RemoteChain } from '../../client/transport/remote-chain.ts';
import { connectToNode } from '../../coordination/connection/node-connection.ts';
import { writeOperation } from '../../coordination/state/operations.ts';
import { opcodes } from '../../coordination/wire/protocol.ts';
import { parseBlock } from '../../ledger/block.ts';
import { writeBundleHeader } from '../../ledger/coordination/bundle.ts';
import { loadIdentity } from '../../orderer/files/identity.ts';
import { readTextFile } from '../../orderer/files/text-file.ts';
import { openOrderer } from '../../orderer/host/rest/orderer.ts';
import { loadConfig } from '../../orderer/settings/config.ts';
import type { RdmaOptions } from '../../orderer/transport/rdma-options.ts';
import { rdmaTransport } from '../../orderer/transport/rdma-transport.ts';
import type { Recipient, Transport } from '../../orderer/transport/transport.ts';
import { createBody, jute } from '../coordination/raw-client.ts';
import { reserveBasePort } from '../networks/ports.ts';
import { certifiedBlock } from '../support/certified-block.ts';
import { until } from '../support/until.ts';
import {
  type Answer,
  forward,
  keepSilent,
  type Question,
  startLyingServer,
} from './lying-server.ts';

const id = 1;
const network = openNetwork(networkHome());
const home = ordererHome(network.home, id);
const signer = loadIdentity(ordererKeyFile(home));
const innerPort = await reserveBasePort();
const inner = connectToNode(`http://127.0.0.1:${innerPort}`, network.channel);
const innerChain = new RemoteChain(inner.url, network.channel);

function lieToOrderers(): void {
  const unused = rdmaTransport({ peers: [] } as unknown as RdmaOptions);
  const prototype: Transport = Object.getPrototypeOf(unused);
  const { writeRegister, sendProposal } = prototype;
  const peersOf = (transport: Transport, to: Recipient): number[] =>
    to === 'all' ? [0, 1, 2, 3].filter((peer) => transport.isConnected(peer)) : [to];
  prototype.writeRegister = function (to, register, bytes) {
    for (const peer of peersOf(this, to)) {
      const forged = Uint8Array.from(bytes);
      forged[bytes.length - 1]! ^= peer; // another digest for each peer
      writeRegister.call(this, peer, register, forged);
    }
  };
  prototype.sendProposal = function (to, bytes) {
    for (const peer of peersOf(this, to)) if (peer % 2 === 1) sendProposal.call(this, peer, bytes);
    return true;
  };
}

const readBlock = async (number: number): Promise<Uint8Array> =>
  (await innerChain.blocks(number, 1, 1 << 25))[0]!;

/** A bundle that opens a session, which gets this ID if `zxid` is guessed right, and creates /lie. */
function forgeBundle(height: number, zxid: number): Uint8Array {
  const header = { gateway: height + 2 ** 32 * zxid, number: 1, height, clockMs: Date.now() };
  const bundle = writeBundleHeader(jute(), header);
  const connect = { passwordHash: 'x'.repeat(32), timeoutMs: 666_000, identities: [] };
  writeOperation(bundle, { kind: 'connect', session: 0, ...connect });
  const bytes = jute().int(opcodes.create).raw(createBody('/lie').finish()).finish();
  const data = writeOperation(bundle, { kind: 'request', session: zxid + 1, bytes }).finish();
  return createEnvelope({ channel: network.channel, msp: ordererMsp, signer, data });
}

type Lie = readonly [description: string, block: (from: number) => Promise<Uint8Array | undefined>];

const lies: readonly Lie[] = [
  [
    'sent a forged block, signed in the names of three orderers',
    async (from) => {
      const signers = [1, 2, 3].map((each) => ({ id: each, signer }));
      return certifiedBlock(await readBlock(from - 1), [forgeBundle(from, 0)], signers);
    },
  ],
  ['sent no blocks', async () => undefined],
  [
    'sent a real certificate with other transactions',
    async (from) => {
      const block = Buffer.from(await readBlock(Math.min(from, (await innerChain.height(0)) - 1)));
      const [envelope] = parseBlock(block)!.data;
      envelope![envelope!.length - 70]! ^= 1;
      return block;
    },
  ],
  ['sent an old block again', (from) => readBlock(from - 1)],
];
let lieCount = 0;

async function* lieToGateway(question: Question): AsyncGenerator<Uint8Array> {
  const index = lieCount++ % lies.length;
  const [description, makeBlock] = lies[index]!;
  const from = Number(question.url.searchParams.get('from'));
  const block = from === 1 ? firstBlocks[index] : await makeBlock(from);
  console.log(`Lied to a gateway: ${description}.`);
  if (block !== undefined) yield block;
  await keepSilent(question);
}

async function respond(question: Question): Promise<Answer> {
  if (question.method === 'POST') return { status: 202, headers: {}, items: [] };
  if (!question.url.pathname.endsWith('/stored/stream')) return forward(inner.url, question);
  return { status: 200, headers: { 'content-type': blocksType }, items: lieToGateway(question) };
}

async function actAsGateway(): Promise<void> {
  await inner.submit(forgeBundle(await innerChain.height(0), Math.floor(Math.random() * 20)));
}

await supervise(network).stop([id]);
lieToOrderers();
writePidFile(pidFileIn(home), process.pid);
const file = readTextFile(settingsFile(home), 'create the network again');
const config = loadConfig({
  home,
  file,
  environment: {},
  flags: { 'api.listen': `127.0.0.1:${innerPort}` },
});
const orderer = await openOrderer(
  config,
  () => {},
  (error) => {
    throw error;
  },
);
await until(() => innerChain.height(0).then(Boolean, () => false));
/** A new gateway waits only 300 ms for a block. On a busy machine, making a lie can take longer, so these are made in advance. */
const firstBlocks = await Promise.all(lies.map(([, makeBlock]) => makeBlock(1)));
await startLyingServer(apiPort(network, id), respond);
setInterval(() => actAsGateway().catch(() => {}), 500);
console.log(
  `Orderer ${id} lies. Ctrl-C stops it; \`verbatim network up\` then starts the correct one.`,
);
await Promise.race(['SIGINT', 'SIGTERM'].map((name) => once(process, name)));
await orderer.close();
process.exit();
