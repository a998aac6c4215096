/** What the restart of a Fabric channel concludes from the answers of admin ports. */
import t from 'tap';
import { toHex } from '../../base/text.ts';
import type { ParticipationClient } from '../../cli/fabric/participation.ts';
import { openSurveyor } from '../../cli/fabric/restart.ts';
import { collectSignatures, type SigningOptions } from '../../cli/fabric/restart-block.ts';
import { empty } from '../../ledger/protobuf.ts';
import type { CommonChain } from '../../orderer/restart/operator/common-chain.ts';
import { ModelChain, members } from '../support/model-chain.ts';

const settings = { strictBlocks: true, hardened: true };

t.test('fabric restart: verifies from a config that the outvoted orderer has, too', async (t) => {
  const chain = new ModelChain('hybrid', members.slice(0, 3));
  for (const depth of [2, 3])
    chain.appendConfig(chain.update({ settings: { ...settings, depth } }));
  const intact = [...chain.blocks, chain.certify(chain.update({}), 2, 3)];
  for (const depth of [4, 5]) chain.appendConfig(chain.update({ settings: { depth } }));
  async function findRootWith(third: readonly Uint8Array[]): Promise<number> {
    const orderers = [chain.blocks, chain.blocks, third].map((blocks) => ({
      block: async (_: string, number: number) => blocks[number] ?? empty,
      configBlock: async () => blocks.at(-1) ?? empty,
    })) as unknown as ParticipationClient[];
    const { options } = await openSurveyor({ channel: 'main', orderers, acceptedLosses: [] });
    return options.root.block;
  }
  t.equal(await findRootWith(chain.blocks), 4);
  t.equal(await findRootWith(intact), 2);
  t.equal(await findRootWith([]), 1, 'a liar does not lead it to a config without hardened');
});

t.test('fabric restart: in hybrid, a refusal to sign must be accepted', async (t) => {
  const model = new ModelChain('hybrid', members.slice(0, 3));
  model.appendConfig(model.update({ settings }));
  const [{ config }, block] = [model, model.certify(model.update({}), 2, 2)];
  const orderers = [1, 2, 3].map((id) => ({
    id,
    address: `${id}`,
    signRestart: async () => (id < 3 ? block : Promise.reject(new Error('it has signed another'))),
  }));
  const chain = { config, height: 2, tip: toHex(config.hash), peers: orderers };
  function collect(...acceptedLosses: number[]) {
    const options = { channel: 'main', orderers, acceptedLosses } as unknown as SigningOptions;
    return collectSignatures(options, chain as unknown as CommonChain, block, []);
  }
  await t.rejects(collect(), /Consenter 3 has not signed/);
  t.strictSame((await collect(3)).signers, [1, 2]);
});
