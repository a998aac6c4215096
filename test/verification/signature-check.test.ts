import t from 'tap';
import {
  encodeEnvelope,
  encodeList,
  encodePayload,
  headerTypes,
  parseEnvelope,
} from '../../ledger/envelope.ts';
import { type ConfigGroup, encodeConfig } from '../../ledger/fabric/config-tree.ts';
import { SignatureCheck } from '../../orderer/verification/signature-check.ts';
import {
  changed,
  channelName as channel,
  member,
  nOutOf,
  ordererOrg,
  org1,
  org2,
  policy,
  read,
  signaturePolicy,
  testChannelGroup,
} from '../ledger/fabric/test-channel.ts';
import type { TestIdentity } from '../support/fabric/organisation.ts';
import { runToEnd } from '../support/steps.ts';
import { flipped } from '../support/vectors.ts';

const group = testChannelGroup();
const stranger = member('Org3MSP');
let nonces = 0;

function envelopeOf({ serialized: creator }: TestIdentity, { signer }: TestIdentity): Uint8Array {
  const payload = encodePayload({
    type: headerTypes.endorserTransaction,
    channel,
    timestampMs: 1,
    creator,
    nonce: new Uint8Array(24).fill(++nonces),
    data: new Uint8Array(50),
  });
  return encodeEnvelope(payload, signer.sign(payload));
}

/** The verdicts of the policy about each envelope, and those of the check about all together. */
function verdicts(channelGroup: ConfigGroup, envelopes: readonly Uint8Array[], rounds = 1) {
  const fabricConfig = encodeConfig({ sequence: 0, channelGroup });
  const rule = { channel, envelopeBytesMax: 10_000, writers: 'anyone', fabricConfig } as const;
  const check = new SignatureCheck({ rule, rowsMax: 100, isPortable: false });
  const config = read(channelGroup);
  const expected = envelopes.map((envelope) => {
    const { payload: data, signature } = parseEnvelope(envelope)!;
    const identity = [org1, org2, ordererOrg, stranger]
      .flatMap(({ client, admin }) => [client.serialized, admin.serialized])
      .find((serialized) => Buffer.from(data).includes(Buffer.from(serialized)))!;
    return config.evaluate('/Channel/Writers', [{ data, identity, signature }]) === undefined;
  });
  const found = Array.from({ length: rounds }, () =>
    [...runToEnd(check.verifyInSteps({ bytes: encodeList(envelopes), lengths: undefined }))].map(
      (valid) => valid === 1,
    ),
  );
  return { expected, found };
}

const good = envelopeOf(org1.client, org1.client);
const envelopes = [
  good,
  envelopeOf(org2.admin, org2.admin),
  envelopeOf(org1.client, org2.client),
  flipped(good, good.length - 1),
  envelopeOf(stranger.client, stranger.client),
  good,
  envelopeOf(ordererOrg.client, ordererOrg.client),
];

t.test('signature check: decides about each envelope as the policy does', async (t) => {
  const { expected, found } = verdicts(group, envelopes, 2);
  t.strictSame(expected, [true, true, false, false, false, true, true]);
  t.strictSame(found, [expected, expected], 'also when it knows some of them');
});

t.test('signature check: a policy without signers, and one that nobody satisfies', async (t) => {
  for (const [count, isValid] of [
    [0, true],
    [1, false],
  ] as const) {
    const writers = policy(signaturePolicy(nOutOf(count)));
    const { expected, found } = verdicts(changed(group, 'policies/Writers', writers), envelopes);
    t.strictSame(new Set(expected), new Set([isValid]));
    t.strictSame(found, [expected]);
  }
});
