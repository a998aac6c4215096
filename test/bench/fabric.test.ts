/** `verbatim bench --fabric`: its parts, and a short run with orderers. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { Envelopes } from '../../bench/fabric/envelopes.ts';
import { createMessageReader, encodeMessage } from '../../bench/fabric/grpc-connection.ts';
import {
  clientIdentity,
  copyConfigBlock,
  createNetwork,
  readConfigBlock,
} from '../../bench/fabric/network.ts';
import { createOrdererReport, type Round, reportRows } from '../../bench/fabric/report.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { headerTypes, parseEnvelope, parseHeaders } from '../../ledger/envelope.ts';
import { fabricConfigOfBlock } from '../../ledger/fabric/config.ts';
import { verbatim } from '../support/command-line.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

/** Splits gRPC messages that arrive in pieces of this size. */
function readMessages(bytes: Uint8Array, pieceBytes = bytes.length): Buffer[] {
  const messages: Buffer[] = [];
  const read = createMessageReader((message) => messages.push(Buffer.from(message)));
  for (let at = 0; at < bytes.length; at += pieceBytes)
    read(Buffer.from(bytes.subarray(at, at + pieceBytes)));
  return messages;
}

t.test('fabric load: reads messages that arrive in pieces', async (t) => {
  const messages = ['', 'a', 'bc'.repeat(10)].map((text) => Buffer.from(text));
  const bytes = Buffer.concat(messages.map(encodeMessage));
  for (let pieceBytes = 1; pieceBytes <= bytes.length; pieceBytes++)
    t.strictSame(readMessages(bytes, pieceBytes), messages, `pieces of ${pieceBytes}`);
});

t.test('fabric load: signs unique transactions that the channel accepts', async (t) => {
  const network = await createNetwork(join(await makeTempFolder(t), 'home'));
  const block = readConfigBlock(network);
  const config = fabricConfigOfBlock(nodeCrypto, block);
  const options = { ...clientIdentity(network), channel: network.channel, size: 1300 };
  const envelopes = new Envelopes(options);
  envelopes.presign(4);
  const presigned = [envelopes.take(1), envelopes.take(3)];
  // The fifth is signed when it is taken.
  const all = readMessages(Buffer.concat([...presigned, envelopes.take(1)]));
  const txIds = all.map((bytes) => {
    t.ok(Math.abs(bytes.length - 1300) <= 8, `${bytes.length} bytes`);
    const { payload, signature } = parseEnvelope(bytes)!;
    const { type, channel, txId, creator } = parseHeaders(payload)!;
    t.match({ type, channel }, { type: headerTypes.endorserTransaction, channel: 'bench' });
    const signed = { data: payload, identity: creator, signature };
    t.equal(config.evaluate('/Channel/Writers', [signed]), undefined);
    return txId;
  });
  t.equal(new Set(txIds).size, 5);
  envelopes.restart();
  t.strictSame(envelopes.take(1), presigned[0]);
  t.throws(() => new Envelopes({ ...options, size: 100 }), /--size must be at least \d+/);

  const copy = fabricConfigOfBlock(nodeCrypto, copyConfigBlock(block, 'idle1'));
  t.equal(copy.channel, 'idle1');
  t.strictSame(copy.consenters, config.consenters);
});

t.test('fabric report: has medians and ratios', async (t) => {
  const roundOf = (value: number): Round => {
    const load = { perSecond: value, cpuMicros: 2 * value, loadCpuMicros: 1, p50Ms: 3 };
    const idleChannel = { cpuPercent: 0.5, mebibytes: value };
    return { stream: load, gateway: load, 'gateway-one': load, single: load, idleChannel };
  };
  const own = createOrdererReport('verbatim', [9000, 3000, 3003].map(roundOf));
  const other = createOrdererReport('orderer', [1000, 2000].map(roundOf));
  t.match(own, { stream: { perSecond: 3000, cpuMicros: 6010 }, idleChannel: { mebibytes: 3000 } });
  const conditions = { machine: 'a machine', load: 0, envelopeBytes: 1300, rounds: 3 };
  const [first] = reportRows({ ...conditions, results: [own, other] });
  t.match(first, { verbatim: '3,000', orderer: '1,500', ratio: '2' });
  t.notOk('ratio' in reportRows({ ...conditions, results: [own] })[0]!);
});

t.test('bench --fabric: wrong options start nothing', async (t) => {
  const folder = await makeTempFolder(t);
  for (const [args, message] of [
    [['--compare', '/missing/orderer'], /--compare \/missing\/orderer: there is no such file/],
    [['--compare', folder], /this is no file/],
    [['--idle'], /'--fabric' cannot be used with option '--idle'/],
    [['--rounds', '0'], /from 1 to 100/],
  ] as const) {
    const { code, stderr } = await verbatim(['bench', '--fabric', ...args], { TMPDIR: folder });
    t.equal(code, 2, args.join(' '));
    t.match(stderr, message);
  }
  t.strictSame(readdirSync(folder), []);
});

t.test('bench --fabric: measures orderers of a temporary network and removes it', async (t) => {
  const tempFolder = await makeTempFolder(t);
  const args = ['bench', '--fabric', '--warmup', '1', '--duration', '1', '--json'];
  const { code, stdout, stderr } = await verbatim(args, { TMPDIR: tempFolder });
  t.equal(code, 0, stderr);
  const [result] = JSON.parse(stdout).results;
  t.equal(result.orderer, 'verbatim');
  for (const kind of ['stream', 'gateway', 'gateway-one', 'single'])
    t.ok(result[kind].perSecond > 0 && result[kind].cpuMicros > 0, kind);
  t.ok(result.single.p50Ms > 0);
  t.type(result.idleChannel.mebibytes, 'number');
  t.strictSame(readdirSync(tempFolder), []);
});
