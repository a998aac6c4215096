/** When an orderer may deny a block: never while one is missing, and soon although f orderers lie. */
import t from 'tap';
import type { FaultModelName } from '../../ledger/fault-model.ts';
import { ByteReader, ByteWriter } from '../../orderer/encoding/bytes.ts';
import { frameKinds } from '../../orderer/encoding/frame-kinds.ts';
import { readIndexProtocolMin } from '../../orderer/encoding/protocol-versions.ts';
import { Scenario } from './scenario.ts';

const sizes = { byzantine: 4, hybrid: 3, crash: 3 } as const;
const models = ['byzantine', 'hybrid', 'crash'] as const;
/** A backup that the tests read from. */
const reader = 2;

async function start(faultModel: FaultModelName, n: number = sizes[faultModel]): Promise<Scenario> {
  const scenario = await Scenario.start({ profile: { n, faultModel } });
  await certifyOne(scenario);
  await scenario.advance(200);
  return scenario;
}

async function certifyOne(scenario: Scenario): Promise<void> {
  const height = scenario.heightOf(0);
  scenario.submit(0);
  await scenario.waitUntil('the primary has the block', () => scenario.heightOf(0) > height);
}

const watch = (scenario: Scenario): (() => boolean) => scenario.channelOf(reader).readIndex.watch();

/** Polls for a second of virtual time, as a request does. */
async function isConfirmed(scenario: Scenario, hasBlocks = watch(scenario)): Promise<boolean> {
  for (let ms = 0; ms < 1_000; ms += 5) {
    if (hasBlocks()) return true;
    await scenario.advance(5);
  }
  return false;
}

/** What the others send to the reader waits in their buffers. No connection ends. */
function stallReader(scenario: Scenario, ms: number): void {
  for (const { id } of scenario.orderers) scenario.cluster.stallLink(id, reader, ms);
}

/** The liar answers each question of the reader at once, with this index. */
function lie(scenario: Scenario, liar: number, index: number): void {
  const channel = scenario.channelOf(reader);
  const send = channel.transport.send.bind(channel.transport);
  channel.transport.send = (to, kind, bytes) => {
    if (to !== liar || kind !== frameKinds.readIndexRequest) return send(to, kind, bytes);
    const answer = new ByteWriter(16).u64(new ByteReader(bytes).u64()).u64(index).finish();
    scenario.cluster.eventQueue.schedule(0, () =>
      channel.onFrame(liar, frameKinds.readIndexResponse, answer),
    );
    return true;
  };
}

/** The reader takes all others for orderers of the last version without a read index. */
function pretendEarlierPeers(scenario: Scenario): void {
  const info = { protocol: readIndexProtocolMin - 1, release: '', problem: undefined };
  scenario.channelOf(reader).transport.peerInfo = () => info;
}

for (const model of models) {
  for (const peers of ['present', 'earlier'] as const) {
    t.test(`read index: a cut-off orderer denies nothing (${model}, ${peers} peers)`, async (t) => {
      const scenario = await start(model);
      if (peers === 'earlier') pretendEarlierPeers(scenario);
      t.ok(await isConfirmed(scenario), 'while it is connected, it may');
      stallReader(scenario, 3_000);
      await certifyOne(scenario);
      const hasBlocks = watch(scenario);
      t.notOk(await isConfirmed(scenario, hasBlocks));
      await scenario.waitUntil('the links work again', hasBlocks, 1);
      t.equal(scenario.heightOf(reader), scenario.heightOf(0));
    });
  }

  t.test(`read index: an answer from before the request does not count (${model})`, async (t) => {
    const scenario = await start(model);
    const channel = scenario.channelOf(reader);
    const onFrame = channel.onFrame.bind(channel);
    const buffered: Parameters<typeof onFrame>[] = [];
    channel.onFrame = (peer, kind, bytes) =>
      kind === frameKinds.readIndexResponse
        ? void buffered.push([peer, kind, Uint8Array.from(bytes)])
        : onFrame(peer, kind, bytes);
    const earlier = watch(scenario);
    earlier();
    await scenario.advance(10);
    stallReader(scenario, 3_000);
    await certifyOne(scenario);
    const later = watch(scenario);
    later();
    for (const frame of buffered) onFrame(...frame);
    t.ok(earlier(), 'it counts for the request that it answers');
    t.notOk(await isConfirmed(scenario, later));
  });
}

for (const model of ['byzantine', 'hybrid'] as const) {
  t.test(`read index: a signer that denies its signature hides no block (${model})`, async (t) => {
    const scenario = await start(model);
    lie(scenario, 1, 0);
    stallReader(scenario, 3_000);
    await certifyOne(scenario);
    t.notOk(await isConfirmed(scenario));
  });
}

t.test('read index: f orderers that claim too much keep no read waiting', async (t) => {
  const scenario = await start('byzantine', 7);
  for (const liar of [0, 1]) lie(scenario, liar, 2 ** 40);
  t.ok(await isConfirmed(scenario));
});

t.test('read index: a proposal that only one backup gets keeps no read waiting', async (t) => {
  const scenario = await start('byzantine');
  lie(scenario, 0, 2 ** 40);
  const { transport } = scenario.channelOf(0);
  const sendProposal = transport.sendProposal.bind(transport);
  transport.sendProposal = (_, bytes) => sendProposal(1, bytes);
  transport.writeRegister = () => {};
  scenario.submit(0);
  const backup = scenario.replicaOf(1);
  await scenario.waitUntil('the backup has accepted', () => backup.accepted > backup.decided, 1);
  t.ok(await isConfirmed(scenario));
  t.ok(backup.accepted > backup.decided, 'the proposal is still undecided');
});

for (const [model, n, expected] of [
  ['byzantine', 4, true],
  ['crash', 3, true],
  ['hybrid', 3, false],
  ['hybrid', 4, true],
] as const) {
  const verdict = expected ? 'may deny' : 'deny nothing';
  t.test(`read index: ${n - 1} of ${n} orderers in ${model} ${verdict}`, async (t) => {
    const scenario = await start(model, n);
    for (const { id } of scenario.orderers) if (id !== 1) scenario.cluster.disconnect(id, 1, 5_000);
    t.equal(await isConfirmed(scenario), expected);
  });
}

t.test('read index: many readers share one open question to each peer', async (t) => {
  const scenario = await start('byzantine');
  const sends = t.capture(
    scenario.channelOf(reader).transport,
    'send',
    scenario.channelOf(reader).transport.send,
  );
  const readers = Array.from({ length: 1_000 }, () => {
    const hasBlocks = watch(scenario);
    hasBlocks();
    return hasBlocks;
  });
  t.ok(await isConfirmed(scenario, () => readers.filter((isDone) => !isDone()).length === 0));
  const questions = sends().filter(({ args }) => args[1] === frameKinds.readIndexRequest);
  t.equal(questions.length, 2 * 3, 'one round for the first reader, and one for the others');
});
