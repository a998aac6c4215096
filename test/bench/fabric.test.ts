/** `verbatim bench --fabric`: its parts, and a short run with orderers. */

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { broadcastOnStreams } from '../../bench/fabric/calls.ts';
import { Envelopes } from '../../bench/fabric/envelopes.ts';
import { clientIdentity, createNetwork } from '../../bench/fabric/network.ts';
import { blockFile } from '../../cli/network/fabric-files.ts';
import { accepted, toSubmissionResult } from '../../fabric/channels/order-result.ts';
import { MessageReader } from '../../fabric/grpc/http2/message-reader.ts';
import { encodeBroadcastResponse } from '../../fabric/grpc/responses.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { headerTypes, parseEnvelope, parseHeaders } from '../../ledger/envelope.ts';
import { fabricConfigOfBlock } from '../../ledger/fabric/config.ts';
import { verbatim } from '../networks/command-line.ts';
import { root } from '../support/sources.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

t.test('fabric load: signs unique transactions that the channel accepts', async (t) => {
  const network = await createNetwork(join(await makeTempFolder(t), 'home'));
  const block = readFileSync(blockFile(network));
  const config = fabricConfigOfBlock(nodeCrypto, block);
  const options = { ...clientIdentity(network), channel: network.channel, size: 1300 };
  const envelopes = new Envelopes(options);
  envelopes.presign(4);
  const presigned = [envelopes.take(1), envelopes.take(3)];
  // The fifth is signed when it is taken.
  const all: Buffer[] = [];
  new MessageReader(2000).read(Buffer.concat([...presigned, envelopes.take(1)]), (each) =>
    all.push(each),
  );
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
  t.throws(() => new Envelopes({ ...options, size: 100 }), /--size .*\d+/);
});

t.test('fabric load: tops up its transactions, and counts those signed late', async (t) => {
  const network = await createNetwork(join(await makeTempFolder(t), 'home'));
  const options = { ...clientIdentity(network), channel: network.channel, size: 1300 };
  let signedLate = 0;
  const envelopes = new Envelopes(options, (count) => (signedLate += count));
  envelopes.presign(2);
  const taken = [envelopes.take(1)];
  envelopes.presign(3);
  taken.push(envelopes.take(5));
  t.equal(signedLate, 2);
  envelopes.presign(2);
  taken.push(envelopes.take(2));
  const all = new Set<string>();
  new MessageReader(2000).read(Buffer.concat(taken), (each) => all.add(each.toString('hex')));
  t.strictSame([all.size, envelopes.taken, signedLate], [8, 8, 2]);
});

t.test(
  'fabric load: opens a new stream to an orderer that has answered with a duplicate',
  async (t) => {
    const streams: { respond: (response: Uint8Array) => void; writtenCount: number }[] = [];
    const connection = {
      call(_path: string, respond: (response: Uint8Array) => void) {
        const stream = { respond, writtenCount: 0 };
        streams.push(stream);
        const write = ({ length }: Uint8Array): void => {
          stream.writtenCount += length;
        };
        return { write, end: write, cancel() {} };
      },
    };
    const envelopes = { take: (count: number) => new Uint8Array(count) };
    void broadcastOnStreams([connection, connection], envelopes, 128, () => false);
    streams[1]!.respond(encodeBroadcastResponse(toSubmissionResult({ kind: 'ordered' })));
    for (let left = 128; left > 0; left--) streams[0]!.respond(encodeBroadcastResponse(accepted));
    t.strictSame(
      streams.map(({ writtenCount }) => writtenCount),
      [256, 128, 128],
    );
  },
);

t.test('bench --fabric: measures orderers of a temporary network and removes it', async (t) => {
  const tempFolder = await makeTempFolder(t);
  const shortRun = ['--orderers', '2', '--warmup', '0.1', '--duration', '0.2'];
  const args = ['bench', '--fabric', ...shortRun, '--channels', '1', '--json'];
  const { code, stdout, stderr } = await verbatim(args, { TMPDIR: tempFolder });
  t.equal(code, 0, stderr);
  const [result] = JSON.parse(stdout).results;
  t.equal(result.orderer, 'verbatim');
  for (const kind of ['stream', 'stream-all', 'gateway', 'gateway-one', 'single'])
    t.ok(result[kind].perSecond > 0 && result[kind].cpuMicros > 0, kind);
  t.ok(result.single.p50Ms > 0);
  t.type(result.signedLate, 'number');
  t.match(result.idleChannel, { cpuPercent: Number, mebibytes: Number, restartSeconds: Number });
  t.strictSame(readdirSync(tempFolder), []);
});

t.test('bench --fabric --compare: keeps both networks running through all rounds', async (t) => {
  const folder = await makeTempFolder(t);
  const [other, starts] = [join(folder, 'orderer'), join(folder, 'starts')];
  const orderer = `"${process.execPath}" "${join(root, 'deploy/orderer.mjs')}"`;
  writeFileSync(other, `#!/bin/sh\necho start >>"${starts}"\nexec ${orderer} "$@"\n`, {
    mode: 0o755,
  });
  const shortRun = ['--orderers', '1', '--warmup', '0.1', '--duration', '0.2', '--channels', '0'];
  const args = ['bench', '--fabric', ...shortRun, '--compare', other, '--rounds', '2', '--json'];
  const { code, stdout, stderr } = await verbatim(args, { TMPDIR: folder });
  t.equal(code, 0, stderr);
  t.equal(readFileSync(starts, 'utf8'), 'start\n');
  const { results } = JSON.parse(stdout);
  t.match(results, [{ orderer: 'verbatim' }, { orderer: other }]);
  for (const { rounds, stream, signedLate } of results) {
    t.equal(rounds.length, 2);
    const [first, second] = rounds;
    const meanRate = (first.stream.perSecond + second.stream.perSecond) / 2;
    // The report rounds each figure to three digits.
    t.ok(Math.abs(stream.perSecond / meanRate - 1) < 0.02, 'the rate is the median of the rounds');
    t.equal(signedLate, first.signedLate + second.signedLate);
    for (const round of rounds) t.ok(round.stream.perSecond > 0 && round.signedLate >= 0);
  }
  t.strictSame(readdirSync(folder).sort(), ['orderer', 'starts']);
});
