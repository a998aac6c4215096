/** What the sidecar foresees of the verdicts of Fabric orderers, for its readiness and for lists. */
import t from 'tap';
import { findRefusal } from '../../cli/sidecar/channel-rules.ts';
import { createEnvelope } from '../../client/sign/create-envelope.ts';
import { channelConfig } from '../../ledger/config/config.ts';
import { createConfigBlock } from '../../ledger/config/fabric-genesis.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import {
  channelName as channel,
  consenters,
  type Member,
  ordererOrg,
  org1,
  org2,
} from '../ledger/fabric/test-channel.ts';

const describe = ({ msp, organisation: { mspId } }: Member) => ({
  ...{ name: mspId, mspId, msp },
  anchorPeers: [],
});
const genesis = createConfigBlock({
  channel,
  peers: '3',
  ordererOrganisation: describe(ordererOrg),
  consenters: consenters.map(({ entry }) => entry),
  peerOrganisations: [describe(org1)],
  timestampMs: 0,
  nonce: new Uint8Array(24),
});
const config = channelConfig(nodeCrypto, genesis);

const envelopeOf = ({ client: { mspId: msp, certificate, signer } }: Member) =>
  createEnvelope({ channel, msp, certificate, signer, data: 'a' });

t.test('sidecar rules: the policy of a Fabric channel decides who writes', async (t) => {
  for (const isOwn of [true, false]) {
    t.equal(findRefusal(config, envelopeOf(org1), isOwn), undefined);
    t.equal(findRefusal(config, envelopeOf(org2), isOwn)?.code, 'not-a-writer');
  }
  const envelope = envelopeOf(org1);
  const forged = envelope.with(-9, envelope.at(-9)! ^ 1);
  t.equal(findRefusal(config, forged, false)?.code, 'bad-signature');
});

t.test('sidecar rules: an expired certificate may not write', async (t) => {
  const envelope = envelopeOf(org1);
  t.capture(Date, 'now', () => Date.UTC(2200, 0));
  const refusal = findRefusal(channelConfig(nodeCrypto, genesis), envelope, true);
  t.match(refusal, { code: 'not-a-writer', detail: /has expired/ });
});
