/**
 * Takes real orderers through the life of a channel, for each of several cases of settings. Each case has a channel of
 * its own, so that all share the starts of the processes, which take most of the time.
 */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Test } from 'tap';
import { joinChannel } from '../../cli/network/channels.ts';
import { createGenesisBlock, type NetworkOptions } from '../../cli/network/create-network.ts';
import * as home from '../../cli/network/home.ts';
import { ordererKeyFile } from '../../cli/network/home.ts';
import { supervise } from '../../cli/network/orderers.ts';
import { channelConfig } from '../../ledger/config/config.ts';
import type { ChannelSettings } from '../../ledger/config/settings.ts';
import { agreedPartOf, withCard } from '../../ledger/consortium/agreed-part.ts';
import { changeOf } from '../../ledger/consortium/terms.ts';
import { generateSigner, nodeCrypto } from '../../ledger/crypto/node.ts';
import { loadIdentity } from '../../orderer/files/identity.ts';
import { createNetwork, kill } from '../networks/network.ts';
import { buildPatientVersion } from '../networks/other-versions.ts';
import { cardOf } from '../support/consortium-parties.ts';
import { ExtremeChannel, type Keys } from './channel.ts';
import { type Case, shortWindow } from './settings.ts';

export type Run = Pick<NetworkOptions, 'faultModel' | 'provider'> & {
  readonly cases: readonly Case[];
  /** Default: 4. */
  readonly orderers?: number;
  /** The orderers' own settings, as variables. */
  readonly variables?: Readonly<Record<string, string>>;
  /** Further channels, which are joined first, and then only opened at each start. */
  readonly idleChannels?: number;
  /** The first channel becomes that of a consortium, in which each orderer has a member. */
  readonly hasMembers?: boolean;
  /** A channel with a larger window is pruned only after its settings are changed back. Default: 16. */
  readonly prunedWindowMax?: number;
};

/** The longest names that channels and members may have. */
const channelName = (index: number): string => `c${index}`.padEnd(249, '.x');
const memberName = (id: number): string => `m${id}`.padEnd(32, 'x');

const channelsAtOnce = 4;

export async function runCases(t: Test, run: Run): Promise<void> {
  const { cases, prunedWindowMax = 16 } = run;
  const { network, channels, start, addMembers } = await startChannels(t, run);
  if (run.hasMembers) await addMembers(channels[0]!.config.settings);
  const { window, checkpointInterval, depth } = shortWindow;
  const usual = { ...channels[0]!.config.settings, window, checkpointInterval, depth };
  const extremes = channels.map((channel, index) => channel.settingsOf(cases[index]!, usual));
  const failures = new Map<number, unknown>();

  /** A channel that has failed takes no further step. */
  async function step(
    name: string,
    work: (channel: ExtremeChannel, settings: ChannelSettings, index: number) => Promise<void>,
  ): Promise<void> {
    const queue = channels.entries();
    const takeTurns = async () => {
      for (const [index, channel] of queue)
        if (!failures.has(index))
          await work(channel, extremes[index]!, index).catch((error) =>
            failures.set(index, `${name}: ${error.stack} ${error.errors ?? ''}`),
          );
    };
    await Promise.all(Array.from({ length: channelsAtOnce }, takeTurns));
  }

  await step('order, and change back', async (channel, settings) => {
    await channel.change(settings);
    await channel.orderLoad();
    await channel.change(usual);
    await channel.change(withPruning(channel, settings));
    // A primary that was never reached in its epoch is waited for, for two view timeouts.
    await channel.waitUntilConnected();
  });
  const folderOf = (id: number) => home.ordererHome(network.home, id);
  if (channels[0]!.config.faultModel.f > 0) {
    // A replica notices a connection only at its next tick.
    await sleep(2 * Number(run.variables?.['VERBATIM_TICK_MS'] ?? 10));
    await kill(folderOf(1));
    await step('order without the first orderer', async (channel) => {
      await channel.orderLoad();
      await channel.orderBlocks(Math.min(channel.config.settings.window, 16) + 1);
    });
    await start();
    await step('catch up', (channel) => channel.waitForAll());
  }
  const checkRepetitions: (() => Promise<void>)[] = [];
  await step('order with all', async (channel, _, index) => {
    checkRepetitions[index] = await channel.orderOne();
  });
  await kill(...network.orderers.map(folderOf));
  await start({ VERBATIM_LEDGER_KEEP_DAYS: '0.000000001' });
  await step('order and prune after a restart', async (channel, settings, index) => {
    await checkRepetitions[index]!();
    // Without `hardened`, the blocks of the duplicate window stay.
    if (settings.hardened && settings.window <= prunedWindowMax) await prune(channel);
    else await channel.orderOne();
  });
  await step('change back, and prune', async (channel, { duplicateWindow }) => {
    // The duplicate window cannot grow again, and bounds the size of a block.
    const upToWindow = (count: number) => Math.min(count, duplicateWindow);
    await channel.change({
      ...usual,
      pruning: 'allowed',
      duplicateWindow: upToWindow(usual.duplicateWindow),
      blockEnvelopesMax: upToWindow(usual.blockEnvelopesMax),
      batchEnvelopesMax: upToWindow(usual.batchEnvelopesMax),
    });
    await prune(channel);
  });

  for (const [index, settings] of extremes.entries())
    t.equal(failures.get(index), undefined, JSON.stringify(cases[index]), { settings });
  expectNoFault(t, network);
}

/**
 * The same life in fewer steps, for a consortium of the largest size. On one machine, each start and each change of its
 * config costs minutes of handshakes.
 */
export async function runLargestConsortium(t: Test, run: Run): Promise<void> {
  const program = await buildPatientVersion(t);
  const { network, channels, start, addMembers } = await startChannels(t, run, { program });
  const channel = channels[0]!;
  const usual = channel.config.settings;
  const { window, checkpointInterval, depth } = usual;
  await addMembers(withPruning(channel, channel.settingsOf(run.cases[0]!, usual)));
  t.equal(channel.config.consortium?.members.length, network.orderers.length);
  const checkRepetition = await channel.orderOne();
  await kill(...network.orderers.map((id) => home.ordererHome(network.home, id)));
  await start({ VERBATIM_LEDGER_KEEP_DAYS: '0.000000001' });
  await checkRepetition();
  await prune(channel);
  await channel.change({ ...channel.config.settings, window, checkpointInterval, depth });
  await channel.orderOne();
  expectNoFault(t, network);
}

function expectNoFault(t: Test, network: home.Network): void {
  const lines = network.orderers.flatMap((id) =>
    readFileSync(supervise(network).logFile(id), 'utf8').split('\n'),
  );
  const faults = lines.filter((line) =>
    /"level":"error"|request of a peer failed|"offence":true/.test(line),
  );
  t.strictSame(faults.slice(0, 10), [], 'no orderer has logged a fault');
}

/** Each start begins a file of blocks, and only whole files are deleted. */
async function prune(channel: ExtremeChannel): Promise<void> {
  const { window, checkpointInterval } = channel.config.settings;
  await channel.orderBlocks(2 * window + checkpointInterval + 1);
  await channel.waitForAll(({ oldest }) => Number(oldest) > 0);
}

/** A pruned channel may have to take smaller blocks, which its refusal says. */
function withPruning(channel: ExtremeChannel, settings: ChannelSettings): ChannelSettings {
  const pruned = { ...settings, pruning: 'allowed' } as const;
  const [, count] =
    /blockEnvelopesMax must be at most (\d+)/.exec(channel.findRefusal(pruned) ?? '') ?? [];
  const blockEnvelopesMax = Number(count ?? settings.blockEnvelopesMax);
  const batchEnvelopesMax = Math.min(settings.batchEnvelopesMax, blockEnvelopesMax);
  return { ...pruned, blockEnvelopesMax, batchEnvelopesMax };
}

async function startChannels(t: Test, run: Run, version: { program?: string } = {}) {
  const { cases, orderers = 4, variables, idleChannels = 0, ...options } = run;
  const network = await createNetwork(t, { ...options, channel: channelName(0), orderers });
  const supervisor = supervise(network);
  const start = async (more = {}): Promise<void> => {
    const environment = { ...process.env, ...variables, ...more };
    await supervisor.launch(network.orderers, { detached: false, environment, ...version });
    // The clients of each channel wait for it, so one that cannot open hides no other result.
    await supervisor.startListening(network.orderers);
  };
  await start();

  const genesis = home.readGenesisFile(network.home);
  const config = channelConfig(nodeCrypto, genesis);
  const signerOf = (owner: 'client' | 'admin') => loadIdentity(home.keyFile(network.home, owner));
  const keys: Keys = {
    administrator: { identity: config.administrators[0]!, signer: signerOf('admin') },
    client: { msp: home.clientMsp, signer: signerOf('client') },
    members: run.hasMembers ? network.orderers.map(() => generateSigner('ed25519').signer) : [],
  };
  const urls = network.orderers.map((id) => home.apiUrl(network, id));
  const channels = [new ExtremeChannel(genesis, urls, keys)];
  for (let index = 1; index < idleChannels + cases.length; index++) {
    const clientKey = keys.client.signer.publicKeyPem;
    const channel = channelName(index);
    const block = createGenesisBlock({ ...config, ...config.settings, channel, clientKey });
    await Promise.all(urls.map((url, at) => joinChannel(url, network.orderers[at]!, block)));
    if (index > idleChannels) channels.push(new ExtremeChannel(block, urls, keys));
  }
  const addMembers = async (settings: ChannelSettings): Promise<void> => {
    assert.equal(cases.length, 1, 'only the first channel gets members');
    const agreed = network.orderers.reduce((result, id, at) => {
      const orderer = loadIdentity(ordererKeyFile(home.ordererHome(network.home, id)));
      const party = { name: memberName(id), member: keys.members[at]!, orderer };
      const addresses = { api: urls[at]!, transport: new URL(urls[at]!).host };
      return withCard(result, id, cardOf(nodeCrypto, party, { addresses }), true);
    }, agreedPartOf(config));
    await channels[0]!.waitUntilConnected();
    await channels[0]!.agree(changeOf(config, { ...agreed, settings }));
  };
  return { network, channels, start, addMembers };
}
