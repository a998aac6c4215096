/** The command's choice of a restart block, with the real rules of the signers. Consenter 1 lies. */
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import t from 'tap';
import { toHex } from '../../../base/text.ts';
import { loadAdministrator } from '../../../cli/fabric/change-consenters.ts';
import { ordererFolder, ordererMsp } from '../../../cli/fabric/home.ts';
import { type SigningOptions, signBlock } from '../../../cli/fabric/restart-block.ts';
import { toRoot } from '../../../cli/fabric/witnesses.ts';
import { signRestart } from '../../../fabric/channels/restart-block.ts';
import { type Block, encodeBlock, parseBlock } from '../../../ledger/block.ts';
import type { ChannelConfig } from '../../../ledger/config/config.ts';
import { isSameCounter } from '../../../ledger/counters.ts';
import { nodeCrypto as crypto } from '../../../ledger/crypto/node.ts';
import { countersOf } from '../../../ledger/fabric/counters-in-force.ts';
import { unsignedRestartBlock } from '../../../ledger/fabric/updates/restart-block.ts';
import { empty } from '../../../ledger/protobuf.ts';
import { restartRequest } from '../../../ledger/updates/update.ts';
import type { EpochManager } from '../../../orderer/reconfiguration/epoch-manager.ts';
import type { CommonChain } from '../../../orderer/restart/operator/common-chain.ts';
import { createScriptedNetwork } from '../support/scripted-network.ts';

const { network, genuine } = await createScriptedNetwork(t);
const config = toRoot(genuine);
const counters = countersOf(config);
const nowMs = 1000 * Math.floor(Date.now() / 1000);
const signerOf = (id: number) =>
  loadAdministrator(ordererMsp, join(ordererFolder(network.home, id), 'msp')).signer;

/** Those with higher numbers have started later, and their clocks are behind. */
function createOrderer(id: number, isEarlierVersion = false) {
  let clockMs = nowMs - 900 * id;
  const restart = {
    startedAtMs: nowMs - 60_000 * (4 - id),
    announced: undefined as Block | undefined,
    findObstacle() {},
    abstain: (block: Block) => (restart.announced = block),
  };
  const store = { height: 1, block: async () => ({ kind: 'block', bytes: genuine }) };
  const services = { crypto, store, clock: () => clockMs++, random: randomBytes };
  const epoch = { id: config.hash, configBlock: genuine };
  const findMismatch = (next: ChannelConfig) =>
    isSameCounter(countersOf(next)[id - 1], counters[id - 1]!) ? undefined : 'another counter';
  const channel = { services, config, epoch, signer: signerOf(id) };
  const epochs = { self: id - 1, restart, counter: { findMismatch }, channel };
  return {
    id,
    address: `${id}`,
    state: { challenge: isEarlierVersion ? '' : 'c' },
    async signRestart(_: string, block: Uint8Array, listed = counters, signs = true) {
      const result = await signRestart(
        epochs as unknown as EpochManager,
        block,
        listed,
        signs || isEarlierVersion,
      );
      if (typeof result === 'string') throw new Error(result);
      return result;
    },
  };
}

function sign(orderers: readonly object[], acceptedLosses: number[] = []) {
  const options = { channel: config.channel, orderers, acceptedLosses } as SigningOptions;
  const chain = {
    config,
    height: 1,
    tip: toHex(config.hash),
    newestBlock: genuine,
    peers: orderers,
  };
  return signBlock(options, chain as unknown as CommonChain, counters);
}

/** By default its time is the median. It signs nothing, and rejects the drafts of the others. */
function createLiar({ timestampMs = nowMs - 2_000, aheadMs = 0, listed = counters, padding = 24 }) {
  const request = { id: 1, nonce: randomBytes(24), signer: signerOf(1), counters: listed };
  const envelope = restartRequest(crypto, genuine, request, {
    timestampMs,
    nonce: randomBytes(padding),
  });
  const end = { newestBlock: parseBlock(genuine)!, configBlock: genuine };
  const draft = encodeBlock(unsignedRestartBlock(crypto, end, envelope, timestampMs + aheadMs));
  const signRestart = async (_: string, block: Uint8Array) =>
    block.length === 0 || Buffer.compare(block, draft) === 0
      ? draft
      : Promise.reject(new Error('no'));
  return { ...createOrderer(1), signRestart };
}

const lies = {
  'a time between the starts of the others': { timestampMs: nowMs - 90_000 },
  'a time that only one clock allows': { timestampMs: nowMs },
  'such a time outside the envelope': { aheadMs: 2_000 },
  'a false instance of a counter': {
    listed: counters.with(2, {
      ...counters[2]!,
      instance: counters[1]!.instance.map((byte) => byte ^ 1),
    }),
  },
  padding: { padding: 200_000 },
};
for (const [name, lie] of Object.entries(lies)) {
  t.test(`restart block: all correct consenters sign despite a draft with ${name}`, async (t) => {
    const { signers, bytes } = await sign(
      [createLiar(lie), createOrderer(2), createOrderer(3)],
      [1],
    );
    t.strictSame(signers, [2, 3]);
    t.ok(bytes.length < 200_000);
  });
}

t.test('restart block: the block of an interrupted command is finished', async (t) => {
  const orderers = [1, 2, 3].map((id) => createOrderer(id));
  await orderers[2]!.signRestart(
    '',
    await createLiar({ timestampMs: nowMs - 9_000 }).signRestart('', empty),
  );
  t.strictSame((await sign(orderers)).signers, [1, 2, 3]);
  const liar = createLiar({ timestampMs: nowMs - 9_000 });
  t.strictSame((await sign([orderers[1]!, liar, orderers[2]!], [1])).signers, [2, 3]);
});

t.test('restart block: orderers of version 0.4 are asked for no drafts', async (t) => {
  t.strictSame((await sign([1, 2, 3].map((id) => createOrderer(id, true)))).signers, [1, 2, 3]);
});
