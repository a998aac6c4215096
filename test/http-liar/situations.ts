/** Each situation brings a new network into a state, and returns what users do there. */
import assert from 'node:assert/strict';
import { cpSync, rmSync } from 'node:fs';
import { keyFile, ordererHome } from '../../cli/network/home.ts';
import { parseBlock } from '../../ledger/block.ts';
import { parseCertificate } from '../../ledger/certificate.ts';
import { channelConfig } from '../../ledger/config/config.ts';
import { operatorRestartBlock } from '../../ledger/config/operator-restart.ts';
import { generateSigner, nodeCrypto } from '../../ledger/crypto/node.ts';
import { loadIdentity } from '../../orderer/files/identity.ts';
import { certifiedBlock } from '../support/certified-block.ts';
import { startCorrectGateway, useGateway } from './gateways.ts';
import { type LiarNetwork, liarId, victimId, waitUntil, witnessIds } from './network.ts';
import { type Use, uses } from './uses.ts';

export type Situation = (network: LiarNetwork) => Promise<Readonly<Record<string, Use>>>;

const configAfter = (blocks: readonly Uint8Array[]) =>
  channelConfig(
    nodeCrypto,
    blocks[parseCertificate(parseBlock(blocks.at(-1)!)!.metadata)!.lastConfig]!,
  );

async function remember(network: LiarNetwork, name: string): Promise<void> {
  await network.liar.rememberChain(name, await network.truth.storedBlocks(0));
}

/** A network that orders, and has a gateway. The liar remembers the chain before its last config. */
const ordering =
  (change: (network: LiarNetwork) => Promise<unknown>): Situation =>
  async (network) => {
    const gateway = await startCorrectGateway(network);
    await remember(network, 'an old chain');
    await network.succeed(`network writers add --new ${network.path('writer.pem')}`);
    await change(network);
    await network.extend();
    return { ...uses, gateway: useGateway(gateway) };
  };

/** The liar has the administrator's key, and signs restarts that give the other consenters keys of its own, or remove them. */
async function forgeRestarts(network: LiarNetwork): Promise<void> {
  const trueBlocks = await network.truth.storedBlocks(0);
  const signers = [{ id: 1, signer: loadIdentity(keyFile(network.home, 'admin')) }];
  const members = configAfter(trueBlocks).consenters;
  const forgeries = {
    'a forged restart with other keys': members.map((each) =>
      each.id === liarId
        ? each
        : { ...each, identity: generateSigner('ed25519').signer.publicKeyPem },
    ),
    'a forged restart without the others': members.filter(({ id }) => id === liarId),
  };
  for (const [name, consenters] of Object.entries(forgeries)) {
    const blocks = [...trueBlocks];
    // So many that this chain stays the one with the most configs for a while.
    for (let left = 60; left > 0; left--)
      blocks.push(
        operatorRestartBlock(nodeCrypto, configAfter(blocks), blocks.at(-1)!, signers, {
          consenters,
        }),
      );
    await network.liar.rememberChain(name, blocks);
  }
}

async function prune(network: LiarNetwork): Promise<void> {
  const windows = 'window=8 checkpointInterval=4 depth=4 duplicateWindow=40';
  await network.succeed(
    `network settings pruning=allowed ${windows} blockEnvelopesMax=20 batchEnvelopesMax=10`,
  );
  await network.extend(150);
  await remember(network, 'the pruned blocks');
  // Orderers prune whole files, and each start begins a new one.
  await network.supervisor.stop();
  for (const id of network.ids)
    await network.changeSettings(id, () => ({ ledger: { keepGigabytes: 1e-9 }, tickMs: 5 }));
  await network.start();
  await network.supervisor.waitUntilReady();
  await network.extend(60);
  for (const id of network.ids)
    await waitUntil(`orderer ${id} prunes`, async () => {
      await network.extend(5);
      return (await network.hashAt(id, 100)) === undefined;
    });
}

/** Restores these orderers from a backup that lacks what `lose` orders. All orderers are stopped afterwards. */
async function restore<T>(network: LiarNetwork, ids: readonly number[], lose: () => Promise<T>) {
  await network.extend();
  await network.succeed(`backup ${network.path('backup')}`, []);
  const lost = await lose();
  await network.supervisor.stop();
  await network.succeed(`restore ${network.path('backup')} --orderer ${ids.join(' ')}`, []);
  return lost;
}

async function restoreAndRestart(network: LiarNetwork): Promise<void> {
  await restore(network, network.ids, async () => {
    await network.extend(100);
    await network.succeed(`network writers remove ${network.path('writer.pem')}`);
    for (let left = 20; left > 0; left--)
      await network.succeed(`network writers add --new ${network.path(`lost${left}.pem`)}`);
    await remember(network, 'the abandoned chain');
  });
  await network.start();
  network.resetAdministrator();
  await network.succeed('network restart');
  // If a restart keeps a block of a journal, the chains part before the restart block. This is the other branch.
  const blocks = await network.truth.storedBlocks(0);
  const common = blocks.slice(0, configAfter(blocks).block - 1);
  const { block: lastConfig, hash: epoch } = configAfter(common);
  const signers = network.ids.map((id) => ({ id, signer: network.signerOf(id) }));
  const options = { lastConfig, epoch, timeMs: Date.now() };
  const displaced = certifiedBlock(common.at(-1)!, [network.createEnvelope()], signers, options);
  await network.liar.rememberChain('a block that the restart has displaced', [
    ...common,
    displaced,
  ]);
}

/** Only one correct orderer has a certified transaction. The others were restored, and need a restart. */
const restored =
  (isIntactRunning: boolean): Situation =>
  async (network) => {
    const restoredIds = [liarId, ...witnessIds];
    await remember(network, 'an old chain');
    const answered = await restore(network, restoredIds, () => network.extend());
    const saved = network.path('saved');
    const copy = (from: string, to: string): void => {
      for (const id of network.ids) {
        rmSync(ordererHome(to, id), { recursive: true, force: true });
        cpSync(ordererHome(from, id), ordererHome(to, id), { recursive: true });
      }
    };
    copy(network.home, saved);

    /** Resolves to the hash of the restart block, if a correct orderer has appended one. */
    async function restart(underLie: Parameters<Use>[1]): Promise<string | undefined> {
      await network.supervisor.stop();
      copy(saved, network.home);
      await network.start(isIntactRunning ? network.ids : restoredIds);
      const first = await underLie(() => network.run('network restart'));
      const findRestart = () => network.hashAt(witnessIds[0], answered.number + 1);
      const isDenied = /no chain restart is needed/.test(first.stderr) && !(await findRestart());
      assert(!isDenied, 'the command says that a stopped channel needs no restart');
      if (first.code !== 0 && isIntactRunning) {
        // A liar that does not take part can stop the command, which must name it. The next one must finish.
        const error = first.stderr.slice(-700);
        assert(
          /(orderer|consenter)s? 1\b/i.test(error),
          `it stops, and does not name the liar: ${error.slice(-400)}`,
        );
        await network.run('network restart');
      }
      for (const id of witnessIds) {
        const hash = (await network.hashAt(id, answered.number)) ?? answered.hash;
        assert(
          hash === answered.hash,
          `orderer ${id} has another block in place of a certified one`,
        );
      }
      if (first.code === 0 || isIntactRunning) await network.extend();
      return findRestart();
    }
    const once: Use = async (_, underLie) => {
      network.resetAdministrator();
      await restart(underLie);
    };
    const twice: Use = async (_, underLie) => {
      network.resetAdministrator();
      const hashes = [await restart(underLie), await restart((work) => work())];
      assert(hashes[0] !== hashes[1], 'two restarts from one backup begin the same epoch');
    };
    return { 'network restart': once, ...(isIntactRunning && { 'two restarts': twice }) };
  };

export const situations: Readonly<Record<string, Situation>> = {
  healthy: ordering(async () => {}),
  'one-down': ordering((network) => network.supervisor.stop([victimId])),
  'changed-members': ordering(async (network) => {
    await network.succeed('network add', []);
    await network.succeed(`network remove ${victimId}`, []);
  }),
  'stolen-key': ordering(forgeRestarts),
  pruned: ordering(prune),
  restarted: ordering(restoreAndRestart),
  restored: restored(true),
  'intact-down': restored(false),
};
