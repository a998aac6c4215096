import { common, orderer } from '@hyperledger/fabric-protos';
import t from 'tap';
import {
  canonicalBytes,
  readEnvelope,
  readHeaders,
} from '../../../fabric/channels/envelope-headers.ts';
import { readSeekInfo } from '../../../fabric/channels/seek-info.ts';
import { parseEnvelope } from '../../../ledger/envelope.ts';
import { concat, empty, messageField, uintField } from '../../../ledger/protobuf.ts';
import { SeededRandom } from '../../support/seeded-random.ts';

const random = new SeededRandom(23n, 'envelopes');
const randomBytes = (): Uint8Array => random.bytes(random.below(60));
const randomText = (): string => String.fromCharCode(...randomBytes().map((byte) => byte % 128));

/** An envelope in which each field is missing at times. */
function randomEnvelope(): {
  readonly bytes: Uint8Array;
  readonly channelHeader: common.ChannelHeader;
  readonly signatureHeader: common.SignatureHeader;
  readonly hasTimestamp: boolean;
} {
  const channelHeader = new common.ChannelHeader();
  channelHeader.setType(1 + random.below(10));
  channelHeader.setChannelId(randomText());
  channelHeader.setTxId(randomText());
  channelHeader.setExtension$(randomBytes());
  channelHeader.setTlsCertHash(randomBytes());
  const signatureHeader = new common.SignatureHeader();
  signatureHeader.setCreator(randomBytes());
  signatureHeader.setNonce(randomBytes());
  const header = new common.Header();
  const timestamp = random.below(2) > 0 ? messageField(3, uintField(1, random.below(1e9))) : empty;
  header.setChannelHeader(concat([timestamp, channelHeader.serializeBinary()]));
  header.setSignatureHeader(signatureHeader.serializeBinary());
  const payload = new common.Payload();
  payload.setHeader(header);
  payload.setData(randomBytes());
  const envelope = new common.Envelope();
  envelope.setPayload(payload.serializeBinary());
  envelope.setSignature(randomBytes());
  const hasTimestamp = timestamp.length > 0;
  return { bytes: envelope.serializeBinary(), channelHeader, signatureHeader, hasTimestamp };
}

t.test('envelope headers: equal those that Fabric encodes', async (t) => {
  for (let run = 0; run < 300; run++) {
    const { bytes, channelHeader, signatureHeader, hasTimestamp } = randomEnvelope();
    const headers = readHeaders(readEnvelope(bytes)?.payload ?? empty);
    if (typeof headers === 'string') throw new Error(headers);
    const { type, channel, creator, tlsCertificateHash, timestamp } = headers;
    t.strictSame(
      [type, channel, Buffer.from(creator ?? []), Buffer.from(tlsCertificateHash)],
      [
        channelHeader.getType(),
        channelHeader.getChannelId(),
        Buffer.from(signatureHeader.getCreator_asU8()),
        Buffer.from(channelHeader.getTlsCertHash_asU8()),
      ],
    );
    t.equal(timestamp !== undefined, hasTimestamp);
  }
});

t.test(
  'envelope headers: random changes never fail, and blocks get the canonical form',
  async (t) => {
    let accepted = 0;
    for (let run = 0; run < 3_000; run++) {
      const { bytes } = randomEnvelope();
      for (let change = 0; change <= random.below(3); change++)
        bytes[random.below(bytes.length)] = random.below(256);
      readSeekInfo(bytes);
      const envelope = readEnvelope(bytes);
      if (envelope === undefined) continue;
      readHeaders(envelope.payload);
      const { payload, signature } = envelope;
      if (payload.length === 0 || signature.length === 0) continue;
      accepted++;
      const parsed = parseEnvelope(canonicalBytes(envelope, bytes));
      if (!parsed || !Buffer.from(parsed.payload).equals(payload)) t.fail(`run ${run}`);
    }
    t.ok(accepted > 1_000);
  },
);

t.test('seek info: equals what Fabric encodes', async (t) => {
  const info = new orderer.SeekInfo();
  t.same(readSeekInfo(info.serializeBinary()), {
    start: undefined,
    stop: undefined,
    failsIfNotReady: false,
    isBestEffort: false,
    wantsHeaders: false,
  });
  const specified = new orderer.SeekSpecified();
  specified.setNumber(77);
  const [start, stop] = [new orderer.SeekPosition(), new orderer.SeekPosition()];
  start.setSpecified(specified);
  stop.setNewest(new orderer.SeekNewest());
  info.setStart(start);
  info.setStop(stop);
  info.setBehavior(orderer.SeekInfo.SeekBehavior.FAIL_IF_NOT_READY);
  info.setErrorResponse(orderer.SeekInfo.SeekErrorResponse.BEST_EFFORT);
  info.setContentType(orderer.SeekInfo.SeekContentType.HEADER_WITH_SIG);
  t.same(readSeekInfo(info.serializeBinary()), {
    start: 77,
    stop: 'newest',
    failsIfNotReady: true,
    isBestEffort: true,
    wantsHeaders: true,
  });
});
