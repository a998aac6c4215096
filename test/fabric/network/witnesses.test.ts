/** The commands for Fabric do not take the word of one orderer for the config. */
import { join } from 'node:path';
import t from 'tap';
import { toHex } from '../../../base/text.ts';
import {
  changeConsenters,
  checkChange,
  signChange,
} from '../../../cli/fabric/change-consenters.ts';
import { changeSwitch, openChannels } from '../../../cli/fabric/change-orderers.ts';
import { prepareCounter } from '../../../cli/fabric/counters.ts';
import { broadcast, fetchConfig, fetchConfigBlock } from '../../../cli/fabric/orderer-client.ts';
import { participationClient } from '../../../cli/fabric/orderers.ts';
import { ParticipationClient } from '../../../cli/fabric/participation.ts';
import { restartChannel } from '../../../cli/fabric/restart.ts';
import { fetchConfirmedBlock, witnessesOf } from '../../../cli/fabric/witnesses.ts';
import { idsUpTo, orderersMax } from '../../../cli/machine/network-file.ts';
import { withImpliedSettings } from '../../../cli/network/versions.ts';
import { systemRuntime } from '../../../client/transport/system-runtime.ts';
import { orderResult, toSubmissionResult } from '../../../fabric/channels/order-result.ts';
import { encodeBlock, parseBlock } from '../../../ledger/block.ts';
import {
  certificateMetadata,
  consenterMetadata,
  metadataValue,
} from '../../../ledger/certificate.ts';
import type { FabricConfig } from '../../../ledger/fabric/config.ts';
import { encodeGroup } from '../../../ledger/fabric/config-tree.ts';
import { wrapConfig } from '../../../ledger/fabric/update.ts';
import { faultModelNames, faultModelOf } from '../../../ledger/fault-model.ts';
import { empty, equalBytes } from '../../../ledger/protobuf.ts';
import { encodeMessage } from '../../../ledger/protobuf-messages.ts';
import { TwinChain } from '../../support/twin-chain.ts';
import { createScriptedNetwork } from '../support/scripted-network.ts';

const { network, genuine, config, play, forge } = await createScriptedNetwork(t);
const { key } = await prepareCounter(join(network.home, 'other'), 'mychannel', network);
const forged = forge('key', key);
const channel = (await openChannels(network, 3))[0]!;
const { access } = channel;
const lastUpdate = signChange(
  config,
  withImpliedSettings({ hardened: false }),
  access.administrators,
)!;
const nowMs = Date.now();

/** A config block after block 0. */
function blockOf({ channelGroup }: FabricConfig, sequence: number, timeMs = nowMs): Uint8Array {
  const envelope = wrapConfig({
    channel: 'mychannel',
    config: encodeMessage('Config', { sequence, channelGroup: encodeGroup(channelGroup) }),
    ...{ lastUpdate, timestampMs: 0, nonce: empty, creator: empty, counters: [] },
    signer: access.administrators[0].signer,
  });
  const { header } = parseBlock(genuine)!;
  const value = metadataValue(sequence, consenterMetadata({ sequence, timeMs }));
  return encodeBlock({
    header: { ...header, number: sequence, previousHash: header.dataHash },
    data: [envelope],
    metadata: certificateMetadata(value, [], sequence),
  });
}

t.test(
  'witnesses: outnumber the liars of each model, and need no more than its quorum',
  async (t) => {
    const { hosts: _, ...local } = network;
    const unfit = idsUpTo(orderersMax).flatMap((n) => {
      const { needed } = witnessesOf({ ...local, orderers: idsUpTo(n) }, 1);
      return faultModelNames
        .map((name) => faultModelOf(name, n))
        .filter(({ b, quorum }) => needed < b || needed >= quorum);
    });
    t.strictSame(unfit, []);
  },
);

t.test('witnesses: a forged config is refused', async (t) => {
  play({ block: (id) => (id === 1 ? forged : genuine) });
  await t.rejects(fetchConfigBlock(access, 200), {
    kind: 'unverified',
    message: /127.0.0.1:\d+ is not confirmed/,
  });
});

t.test('witnesses: a true config with a false time is refused', async (t) => {
  const block = blockOf(config, 1);
  const { metadata } = parseBlock(blockOf(config, 1, nowMs + 1))!;
  play({ block: (id) => (id === 1 ? encodeBlock({ ...parseBlock(block)!, metadata }) : block) });
  await t.rejects(fetchConfigBlock(access, 0), /has another config/);
});

t.test('witnesses: all that the operator has named are needed', async (t) => {
  play({ block: (id) => (id < 3 ? forged : genuine) });
  const witnesses = { ...access.witnesses!, needed: 2 };
  await t.rejects(
    fetchConfigBlock({ ...access, witnesses }, 0),
    /127.0.0.3:\d+ has another config/,
  );
});

t.test('channels: a liar cannot pass off one of other orderers as one of all', async (t) => {
  const other = Buffer.from(
    Buffer.from(genuine).toString('latin1').replaceAll('127.0.0.3', '127.0.0.4'),
    'latin1',
  );
  play({ block: (id) => (id === 2 ? genuine : other) });
  t.capture(console, 'error');
  t.equal((await openChannels({ ...network, channel: 'first' }, 3)).length, 1);
});

t.test('witnesses: an orderer that lags is asked again while another hangs', async (t) => {
  const newer = blockOf(config, 1);
  // The waits of the survey pass ten times as fast.
  const { now, after } = systemRuntime;
  t.capture(systemRuntime, 'now', () => 10 * now());
  t.capture(systemRuntime, 'after', (ms: number, onTime: () => void) => after(ms / 10, onTime));
  for (const lagging of [1, 2]) {
    let count = 0;
    play({
      block: (id) => (id === 3 ? undefined : id === lagging && count++ < 2 ? genuine : newer),
    });
    t.equal((await fetchConfig(access)).sequence, 1);
  }
});

t.test('witnesses: a new orderer joins with a confirmed block', async (t) => {
  let count = 0;
  play({ block: (id) => (id === 1 && count++ < 2 ? forged : genuine) });
  t.capture(ParticipationClient.prototype, 'find', async () => undefined);
  t.capture(ParticipationClient.prototype, 'join', async (block: Uint8Array) =>
    equalBytes(block, genuine),
  );
  t.equal(await channel.join(), true);
});

t.test('config update: a later config without the change does not end the wait', async (t) => {
  const change = () => ({ faultModel: { name: 'crash', counters: [] } }) as const;
  let blocks: Uint8Array[] = [];
  play({
    block: () => blocks.shift() ?? genuine,
    onBroadcast() {
      blocks = [unchanged, unchanged, changed, changed];
    },
  });
  const { witnesses: _, ...single } = access;
  const [unchanged, changed] = [
    blockOf(config, 1),
    blockOf((await checkChange(single, change))!.next, 2),
  ];
  await changeConsenters(single, change);
  t.equal(blocks.length, 0);
});

t.test('config update: an unknown outcome is not reported as a rejection', async (t) => {
  const item = { kind: 'rejected', id: undefined, code: 'catching-up', detail: '' } as const;
  play({ block: () => genuine, broadcastResult: toSubmissionResult(orderResult(item)!) });
  t.match(await broadcast(access, Uint8Array.of(1)).catch((error) => error), { exitCode: 5 });
});

t.test('restart: the first orderer cannot pass off a key as the one in force', async (t) => {
  play({
    block: (id) => (id === 1 ? forged : genuine),
    state(id) {
      const own = config.countersInForce[id - 1]!;
      const counter = { key: toHex(id === 1 ? key : own.key), instance: toHex(own.instance) };
      const chain = { height: 1, tip: '00', isConfigInForce: true, quorum: 2 };
      const reached = { ...counter, isReachable: true };
      return { ...chain, consenter: id, isRecovering: true, checks: [], counter: reached };
    },
  });
  const restartAt = (...ids: number[]) =>
    restartChannel({
      channel: 'mychannel',
      orderers: ids.map((id) => participationClient(network, id)),
      tls: undefined,
      peers: [],
      counters: new Map(),
      acceptedLosses: [],
      isDryRun: false,
      confirm: async () => false,
    });
  await t.rejects(restartAt(1, 2), { kind: 'unverified', message: /serve the same config/ });
  const listed = toHex(config.countersInForce[0]!.key);
  await t.rejects(restartAt(1, 2, 3), {
    message: new RegExp(`Orderer 1 .* key ${toHex(key)},.* list ${listed}`),
  });
});

t.test('witnesses: even a trusted orderer cannot answer for another channel', async (t) => {
  play({ block: () => genuine });
  const { witnesses: _, ...alone } = access;
  await t.rejects(fetchConfigBlock({ ...alone, channel: 'trade' }), /config of another channel/);
});

t.test('config update: one that an orderer has rejected goes to no other', async (t) => {
  let count = 0;
  const broadcastResult = { status: 400, info: 'orderer 2 runs an earlier version' } as const;
  play({ block: () => genuine, onBroadcast: () => count++, broadcastResult });
  await t.rejects(changeSwitch(network, 'hardened', false), /earlier version/);
  t.equal(count, 1);
});

t.test('hardened: is refused while an orderer on another machine has version 0.4', async (t) => {
  play({
    block: () => genuine,
    state: (id) => ({ checks: [], ...(id > 1 && { hardened: false }) }),
  });
  await t.rejects(changeSwitch(network, 'hardened', true), /earlier version: 1\./);
});

t.test('witnesses: a liar and an orderer that lags confirm no outdated config', async (t) => {
  const old = new TwinChain({ hardened: true }).reconfigure();
  const source = { address: '1', witnesses: { addresses: ['2', '3'], needed: 1 } };
  const confirmBeside = (third: TwinChain) => {
    const chainAt = (address: string) => (address === '3' ? third : old);
    return fetchConfirmedBlock(
      source,
      200,
      async () => old.configBlock,
      async (address, position) =>
        chainAt(address).blocks.at(position === 'newest' ? -1 : position)!,
    );
  };
  await t.rejects(
    confirmBeside(old.fork().extend().reconfigure().reconfigure()),
    /at 3 .*a later one/,
  );
  const foreign = new TwinChain({ hardened: true }).reconfigure().reconfigure();
  t.equal(await confirmBeside(foreign), old.configBlock, 'a later config needs valid signatures');
});
