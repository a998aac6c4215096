/**
 * The Byzantine orderer 3 is also a member of another chain with the same name, members and keys, and uses
 * what was signed there.
 */
import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import { signBlock } from '../../ledger/certificate.ts';
import { epochNonce, nonceBytes } from '../../ledger/epoch-nonce.ts';
import { concat } from '../../ledger/protobuf.ts';
import { readGenesis } from '../../ledger/verify/audit.ts';
import { verifyBlocks } from '../../ledger/verify/verify-blocks.ts';
import { readSignatureFrame, signatureFrame } from '../../orderer/blocks/signature-frames.ts';
import { decodeBlocksResponse, encodeBlocksResponse } from '../../orderer/catch-up/peer-source.ts';
import type { Environment } from '../../orderer/reconfiguration/environment.ts';
import type { Attack } from './byzantine/interceptor.ts';
import { isFrame } from './byzantine/messages.ts';
import { Scenario } from './scenario.ts';

const liar = 3;

async function order(scenario: Scenario, count: number): Promise<void> {
  for (let index = 0; index < count; index++) {
    scenario.submit(0);
    await scenario.advance(20);
  }
}

const blocksOf = ({ cluster }: Scenario): Uint8Array[] => [
  cluster.genesisBlock,
  ...cluster.checker.blocksByEpoch()[0]!.blocks,
];

// Another setting gives it another block 0.
const other = await Scenario.start({ profile: { settings: { depth: 7 } } });
await order(other, 60);
const foreign = blocksOf(other);

for (const strictBlocks of [true, false]) {
  const setting = `strictBlocks=${strictBlocks}`;
  const start = (attack: Attack, environment = (given: Environment) => given) =>
    Scenario.start({
      profile: { settings: { strictBlocks } },
      attacks: new Map([[liar, attack]]),
      injectedBug: { environment },
    });

  t.test(
    `another chain: a restarted orderer does not take itself for an old copy, ${setting}`,
    async (t) => {
      let servedCount = 0;
      const serveForeign = ({ remoteChains, ...given }: Environment): Environment => {
        const open = (address: string) => {
          const chain = remoteChains.open(address);
          if (address !== String(liar)) return chain;
          const blocks = async (from: number, count: number) => {
            servedCount++;
            return foreign.slice(from, from + count).map((bytes) => bytes.slice());
          };
          return { ...chain, height: async () => foreign.length, blocks };
        };
        return { ...given, remoteChains: { ...remoteChains, open } };
      };
      // The liar does not vote, so nothing is ordered unless all others do.
      const scenario = await start(() => ({ transformSent: () => [] }), serveForeign);
      await order(scenario, 5);
      await scenario.waitUntilCertified();
      servedCount = 0;
      scenario.orderers[1]!.kill();
      scenario.orderers[1]!.start();
      while (scenario.orderers[1]!.channel === undefined) {
        await setImmediate();
        await scenario.advance(1);
      }
      scenario.submit(0);
      await scenario.waitUntilCertified();
      t.ok(servedCount > 0);
      t.notOk(scenario.replicaOf(1).recovering);
    },
  );

  t.test(`another chain: its blocks in a state transfer are no conflict, ${setting}`, async (t) => {
    let servedCount = 0;
    const serveForeign: Attack = () => ({
      transformSent(_to, message) {
        if (!isFrame(message, 'blocksResponse')) return [message];
        servedCount++;
        const { from, blocks } = decodeBlocksResponse(message.bytes)!;
        const bytes = encodeBlocksResponse(from, foreign.slice(from, from + blocks.length));
        return [{ ...message, bytes: concat([bytes].flat()) }];
      },
    });
    // An orderer would otherwise read the blocks from the APIs of the others.
    const scenario = await start(serveForeign, ({ remoteChains, ...given }) => ({
      ...given,
      remoteChains: { ...remoteChains, addresses: () => [], addressesOf: () => [] },
    }));
    await order(scenario, 3);
    // Orderer 1 is cut off for a while. Its link to the liar returns first.
    for (const peer of [0, 2, liar])
      scenario.cluster.disconnect(1, peer, peer === liar ? 800 : 1300);
    await order(scenario, 35);
    await scenario.waitUntil(
      'orderer 1 has caught up',
      () => scenario.heightOf(1) === scenario.height,
    );
    t.ok(servedCount > 0);
    t.equal(scenario.channelOf(1).conflict, undefined);
  });

  t.test(
    `another chain: signatures that name it, or none, spoil no certificate, ${setting}`,
    async (t) => {
      const stores: Environment['store'][] = [];
      const keepStore = (given: Environment) => {
        stores.push(given.store);
        return given;
      };
      const scenario = await start(
        ({ signer, random }) => ({
          transformSent(_to, message) {
            const frame =
              isFrame(message, 'blockSignature') && readSignatureFrame(message.bytes, 64);
            if (!frame || frame.signature.length === 0) return [message];
            const nonce = random.pick([
              epochNonce(other.cluster.genesisHash),
              random.bytes(nonceBytes),
            ]);
            const signature = signBlock(
              { id: liar + 1, signer },
              nonce,
              frame.metadataValue,
              frame.headerDer,
            );
            return [{ ...message, bytes: signatureFrame(frame, signature, frame.isRequest) }];
          },
        }),
        keepStore,
      );
      await order(scenario, 20);
      await scenario.recover();
      const { keys: crypto, genesisBlock } = scenario.cluster;
      const context = { crypto, config: readGenesis(crypto, genesisBlock).config };
      t.equal(stores.length, 4);
      const length = scenario.height - 1;
      for (const store of stores) {
        const found = await Promise.all(
          [...Array(length).keys()].map((index) => store.block(index + 1)),
        );
        const blocks = found.flatMap((block) => (block.kind === 'block' ? [block.bytes] : []));
        t.match(verifyBlocks(context, 1, blocks), { blocks: { length }, error: undefined });
      }
    },
  );
}
