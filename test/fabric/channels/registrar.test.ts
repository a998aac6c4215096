/** Four orderers with a channel under Fabric's rules. */

import { X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { replaceConsenter } from '../../../cli/fabric/change-consenters.ts';
import { createConsenterUpdate, signConfigUpdate } from '../../../cli/fabric/config-update.ts';
import type { Channel } from '../../../fabric/channels/channel.ts';
import { createChannelFolder } from '../../../fabric/channels/channel-folder.ts';
import { submitConfigUpdate } from '../../../fabric/channels/config-update.ts';
import { copyChain } from '../../../fabric/channels/onboarding.ts';
import { openRegistrar } from '../../../fabric/channels/registrar.ts';
import { signerInDevice } from '../../../fabric/hsm/key-device.ts';
import { Token } from '../../../fabric/hsm/token.ts';
import type { LocalIdentity } from '../../../fabric/settings/local-msp.ts';
import { parseBlock } from '../../../ledger/block.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { isConfigEnvelope } from '../../../ledger/envelope.ts';
import { verifyBlockSignatures } from '../../../ledger/fabric/block-signatures.ts';
import { fabricConfigOfBlock } from '../../../ledger/fabric/config.ts';
import { encodeGroup, parseConfig } from '../../../ledger/fabric/config-tree.ts';
import { concat, messageField, textField } from '../../../ledger/protobuf.ts';
import { SharedPorts } from '../../../orderer/transport/shared-port.ts';
import { batchSize, changed, value } from '../../ledger/fabric/test-channel.ts';
import { computeUpdate } from '../../ledger/fabric/test-update.ts';
import { defaultHostSettings } from '../../support/host-settings.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { until } from '../../support/until.ts';
import { compileLibrary, SoftToken, skipReason } from '../hsm/soft-token.ts';
import { source } from '../support/chain-source.ts';
import { type ChannelKind, FabricOrderers } from '../support/registrars.ts';

function untilHeight(channel: Channel, height: number): Promise<void> {
  return new Promise((resolve) => {
    const check = (): void => {
      if (channel.height < height) return;
      unsubscribe();
      resolve();
    };
    const unsubscribe = channel.onHeight(check);
    check();
  });
}

const leaderChange = /^Raft leader changed: 0 -> [1-4]$/;

/** Orders an envelope as soon as the channel can. */
async function orderFrom(channel: Channel, envelope: Uint8Array): Promise<void> {
  for (;;) {
    const { kind } = await channel.order(envelope);
    if (kind === 'accepted') return;
    if (kind !== 'unavailable') throw new Error(`the envelope is ${kind}`);
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
}

/** A signed update that sets one value of the config. */
function createUpdate(
  network: FabricOrderers,
  channel: Channel,
  path: string,
  bytes: Uint8Array,
): Uint8Array {
  const { channelGroup } = parseConfig(channel.config.bytes);
  const sets = computeUpdate(channelGroup, changed(channelGroup, path, value(bytes)));
  const update = concat([
    textField(1, 'mychannel'),
    messageField(2, encodeGroup(sets.readSet)),
    messageField(3, encodeGroup(sets.writeSet)),
  ]);
  return signConfigUpdate('mychannel', update, [network.administrator()]);
}

/** Four orderers with one block, which peers of such a channel accept. */
async function orderFirstBlock(t: Test, kind: ChannelKind) {
  const network = await FabricOrderers.start(t, kind);
  const channels = await Promise.all(
    network.orderers.map(({ registrar }) => registrar.join(network.configBlock)),
  );
  const [channel] = channels;
  t.match(channel, { name: 'mychannel', relation: 'consenter', status: 'active', height: 1 });
  const envelope = network.envelope('first');
  await orderFrom(channel!, envelope);
  await Promise.all(channels.map((each) => untilHeight(each, 2)));
  const blocks = await Promise.all(channels.map((each) => each.blocks(1, 1, 1 << 20)));
  const config = fabricConfigOfBlock(nodeCrypto, network.configBlock);
  for (const [bytes] of blocks) {
    const block = parseBlock(bytes!)!;
    t.strictSame(block.data, [Uint8Array.from(envelope)]);
    t.equal(verifyBlockSignatures(config, block, kind === '3' ? 'v3' : 'v2.5'), undefined);
  }
  t.match(await channel!.order(envelope), { kind: 'ordered' });
  for (const each of channels) {
    let seconds: readonly number[] = [];
    while (seconds.length === 0) {
      await new Promise((resolve) => setTimeout(resolve, 50));
      const metric = (await each.metrics()).find(({ name }) => name.endsWith('_commit_time'));
      seconds = metric!.values.at(-1)!.sample!.values;
    }
    t.ok(seconds.every((value) => value > 0));
  }
  return { network, channels };
}

t.test('registrar: an orderer takes part with a renewed identity', async (t) => {
  const { network, channels } = await orderFirstBlock(t, '2.5');
  const renewed = await network.renewIdentity(1);
  const { config } = channels[1]!;
  const consenter = { ...config.consenters[0]!, identity: renewed.certificate };
  const change = createConsenterUpdate(config, replaceConsenter(config, 1, consenter));
  const update = signConfigUpdate(config.channel, change!, [network.administrator()]);
  const options = { crypto: nodeCrypto, nowMs: Date.now(), hasExpirationChecks: true };
  t.match(await submitConfigUpdate(channels[1]!, update, network.identity(2), options), {
    status: 200,
  });
  await Promise.all(channels.map((channel) => untilHeight(channel, 3)));
  // The config names the new identity before the orderer has it.
  while (channels[0]!.relation === 'consenter') await new Promise((done) => setTimeout(done, 50));
  await network.orderers[0]!.registrar.addCredentials({ identity: renewed });
  t.match(channels[0], { relation: 'consenter', status: 'active' });
  // Its vote is needed now.
  await network.stop(network.orderers[3]!);
  await orderFrom(channels[1]!, network.envelope('after'));
  await untilHeight(channels[0]!, 4);

  const chain = await channels[1]!.blocks(0, 3, 1 << 20);
  /** Joins with the config block, and tells whether this orderer may vote in its epoch. */
  const hasJournal = async ({ certificate }: LocalIdentity): Promise<boolean> => {
    const joinBlock = chain[2]!;
    const folder = await createChannelFolder(await makeTempFolder(t), 'mychannel', joinBlock);
    await copyChain({
      folder,
      joinBlock,
      isSelf: ({ identity }) => identity === certificate,
      sources: [source('other', chain)],
      signal: new AbortController().signal,
      log: () => {},
      onHeight: () => {},
      onFatal: (error) => t.fail(error.message),
    });
    return existsSync(join(folder, 'journal'));
  };
  t.ok(await hasJournal(renewed), 'the config adds it');
  t.ok(await hasJournal(network.identity(1)), 'the config does not list it');
  t.notOk(await hasJournal(network.identity(2)), 'it was a consenter before, and lost its disk');
});

t.test(
  'registrar: of two updates sent to all orderers at once, each makes one block',
  async (t) => {
    const { network, channels } = await orderFirstBlock(t, '3');
    const changes = [
      ['Orderer/values/BatchSize', batchSize(77)],
      ['Orderer/values/BatchTimeout', textField(1, '7s')],
    ] as const;
    const updates = changes.map(([path, bytes]) =>
      createUpdate(network, channels[0]!, path, bytes),
    );
    const dropped: unknown[] = [];
    const log = (entry: unknown): number => dropped.push(entry);
    const options = { crypto: nodeCrypto, nowMs: Date.now(), hasExpirationChecks: true, log };
    const submit = (update: Uint8Array, channel: Channel, index: number) =>
      submitConfigUpdate(channel, update, network.identity(index + 1), options);
    const answers = updates.flatMap((update) =>
      channels.map((each, index) => submit(update, each, index)),
    );
    t.strictSame(await Promise.all(answers), Array(8).fill({ status: 200, info: '' }));
    for (const channel of channels) {
      await untilHeight(channel, 4);
      const expected = { sequence: 2, batchTimeoutMs: 7_000, batchSize: { maxMessageCount: 77 } };
      t.match(channel.config, expected, 'a visible config block is in force');
    }
    await orderFrom(channels[0]!, network.envelope('after'));
    await untilHeight(channels[0]!, 5);
    t.match([channels[0]!.config.sequence, dropped.length], [2, 0]);
  },
);

t.test('registrar: an orderer that the config does not list follows the channel', async (t) => {
  const network = await FabricOrderers.start(t);
  const registrar = await openRegistrar({
    settings: defaultHostSettings,
    ports: new SharedPorts(),
    folder: join(network.home, 'ledger-follower'),
    identity: await network.renewIdentity(1),
    log: () => {},
  });
  t.teardown(() => registrar.close());
  const channel = await registrar.join(network.configBlock);
  t.match(channel, { relation: 'follower', status: 'onboarding', height: 0 }, 'as in Fabric');
  await untilHeight(channel, 1);
  while (channel.status !== 'active') await new Promise((done) => setTimeout(done, 50));
  t.match(channel, { relation: 'follower', height: 1 });
});

t.test('registrar: an orderer that lost its votes restarts with a config block', async (t) => {
  const { network, channels } = await orderFirstBlock(t, 'raft');
  await network.stop(network.orderers[3]!);
  await rm(join(network.home, 'ledger-4/mychannel/journal'), { recursive: true });
  const { registrar } = await network.startOrderer(4);
  const restarted = registrar.find('mychannel')!;
  for (const id of [1, 2, 3])
    t.ok(
      network.lines.some(({ message, node }) => node === id && leaderChange.test(message)),
      'scripts and alerts of operators look for this line',
    );
  t.match(await restarted.order(network.envelope('recovering')), { kind: 'accepted' });
  await Promise.all([restarted, ...channels.slice(0, 3)].map((channel) => untilHeight(channel, 4)));
  // The config block changes nothing, so peers accept it without an administrator.
  const blocks = await channels[0]!.blocks(2, 2, 1 << 20);
  const isConfig = (block: Uint8Array): boolean => isConfigEnvelope(parseBlock(block)!.data[0]!);
  t.match(fabricConfigOfBlock(nodeCrypto, blocks.find(isConfig)!), { sequence: 1 });
  // Its vote is needed now.
  await network.stop(network.orderers[0]!);
  await orderFrom(channels[1]!, network.envelope('after'));
  await untilHeight(restarted, 5);
});

t.test(
  'registrar: in a Raft channel, an HSM signs configs and the blocks for peers',
  { skip: skipReason() },
  async (t) => {
    const { network, channels } = await orderFirstBlock(t, 'raft');
    await network.stop(network.orderers[3]!);
    await rm(join(network.home, 'ledger-4/mychannel/journal'), { recursive: true });
    const { mspId, certificate, privateKey } = network.identity(4);
    const soft = new SoftToken(join(network.home, 'hsm'), compileLibrary(network.home));
    soft.importKey(String(privateKey.export({ type: 'pkcs8', format: 'pem' })));
    const token = new Token(
      soft.settings,
      () => {},
      async () => {},
    );
    t.teardown(() => token.close());
    const signer = signerInDevice(new X509Certificate(certificate), token);
    t.equal(await token.findProblem(signer.publicKeyPem), undefined);
    const { registrar } = await network.startOrderer(4, {
      token,
      identity: { mspId, certificate, signer },
    });
    const own = registrar.find('mychannel')!;
    // It has lost its votes, and signs the config that begins a new epoch.
    await Promise.all([own, channels[0]!].map((channel) => untilHeight(channel, 3)));
    const config = fabricConfigOfBlock(nodeCrypto, network.configBlock);
    const blocks = await own.blocks(1, 2, 1 << 20);
    t.strictSame(
      blocks.map((block) => verifyBlockSignatures(config, parseBlock(block)!, 'v2.5')),
      [undefined, undefined],
    );

    soft.inject('removed');
    t.strictSame(await own.blocks(1, 1, 1 << 20), []);
    t.match(await own.order(network.envelope('refused')), { kind: 'unavailable', why: /HSM/ });
    await until(() => own.health.checks.some(({ name, pass }) => name === 'key' && !pass));
  },
);

t.test('registrar: an orderer that missed the end of an epoch reads it by Deliver', async (t) => {
  const { network, channels } = await orderFirstBlock(t, 'raft');
  await network.stop(network.orderers[3]!);
  const update = createUpdate(network, channels[0]!, 'Orderer/values/BatchSize', batchSize(77));
  const options = { crypto: nodeCrypto, nowMs: Date.now(), hasExpirationChecks: true };
  t.match(await submitConfigUpdate(channels[0]!, update, network.identity(1), options), {
    status: 200,
  });
  await Promise.all(channels.slice(0, 3).map((channel) => untilHeight(channel, 3)));
  const restarted = (await network.startOrderer(4)).registrar.find('mychannel')!;
  await untilHeight(restarted, 3);
  while (restarted.config.sequence === 0) await new Promise((done) => setTimeout(done, 50));
  t.match(restarted.config, { batchSize: { maxMessageCount: 77 } });
});
