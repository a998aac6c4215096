import t from 'tap';
import { readConfig } from '../../../ledger/config/config.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import type { Signer } from '../../../ledger/crypto-interface.ts';
import { parseEnvelope } from '../../../ledger/envelope.ts';
import { openConfigUpdate, parseConfigUpdate } from '../../../ledger/fabric/envelopes.ts';
import { readRestart, restartUpdate } from '../../../ledger/fabric/restart.ts';
import { proposeUpdate, wrapConfig } from '../../../ledger/fabric/update.ts';
import {
  changed,
  channelName,
  consenters,
  ordererOrg,
  org1,
  read,
  type TestConsenter,
  testChannelGroup,
} from './test-channel.ts';
import { bft, raft, raftMetadata, withType } from './test-consensus.ts';
import { updateEnvelope } from './test-update.ts';

const current = read(testChannelGroup());
const [first, second] = consenters as [TestConsenter, TestConsenter];
const restart = { id: 2, nonce: new Uint8Array(24).fill(9), epoch: 'ab'.repeat(32) };
const timeMs = 1_700_000_000_000;

/** The restarted consenters after an orderer has wrapped the update. */
function restarted(
  lastUpdate: Uint8Array,
  { identity }: TestConsenter,
  before = current,
): readonly number[] {
  const update = proposeUpdate(nodeCrypto, before, lastUpdate);
  if (update.kind === 'rejected') throw new Error(update.why);
  const wrapped = wrapConfig({
    channel: channelName,
    config: update.config,
    lastUpdate,
    timestampMs: timeMs,
    nonce: new Uint8Array(24).fill(1),
    creator: identity.serialized,
    signer: identity.signer,
  });
  const payload = parseEnvelope(wrapped)?.payload as Uint8Array;
  const config = readConfig(nodeCrypto, payload, timeMs);
  return config.consenters.filter(({ lastRestart }) => lastRestart).map(({ id }) => id);
}

t.test('restart: only the consenter itself can name its restart', async (t) => {
  const update = restartUpdate(current, restart);
  t.match(readRestart(update), restart);
  t.same(restarted(update, second), [2]);
  t.same(restarted(update, first), [], 'wrapped by another orderer');
  const { readSet, writeSet } = parseConfigUpdate(openConfigUpdate(update).update);
  if (readSet === undefined || writeSet === undefined) throw new Error('the sets are missing');
  const ofClient = updateEnvelope({ readSet, writeSet }, [org1.client]);
  t.same(restarted(ofClient, second), [], 'sent by a client');
});

t.test(
  'restart: a consenter that is listed by its TLS certificate signs with its key',
  async (t) => {
    const listed = consenters.map((each) => {
      const tls = ordererOrg.organisation.tlsAuthority.issue({ name: each.entry.host });
      return { ...each, tls, entry: { ...each.entry, clientTlsCertificate: tls.certificate } };
    });
    const [one, two] = listed.map(({ tls }) => tls.signer) as [Signer, Signer];
    const writers = bft.policies.get('Writers');
    const group = changed(raft, 'Orderer/policies/BlockValidation', writers);
    const before = read(withType(group, 'etcdraft', raftMetadata(listed)), 7);
    const update = (signer: Signer, sequence = 7): Uint8Array =>
      restartUpdate({ ...before, sequence }, restart, signer);
    t.same(restarted(update(two), first, before), [2]);
    t.same(restarted(update(one), second, before), [], 'signed by another consenter');
    t.same(restarted(restartUpdate(before, restart), second, before), [], 'unsigned');
    t.same(restarted(update(two, 6), second, before), [], 'signed for an earlier config');
  },
);
