import t from 'tap';
import { referenceBulk } from '../../../ledger/bulk/reference.ts';
import { generateSigner, nodeCrypto } from '../../../ledger/crypto/node.ts';
import { MessageAuthenticator } from '../../../orderer/consensus/pbft/wire/message-authenticator.ts';
import type { CheckpointCertificate } from '../../../orderer/consensus/types.ts';
import { noopEquivocationDetector } from '../../support/noop-equivocation.ts';
import { signMessage } from '../../support/signing.ts';

const signers = Array.from({ length: 4 }, () => generateSigner('ed25519').signer);
const keys = signers.map(({ publicKeyPem }) => nodeCrypto.publicKey(publicKeyPem)!);
const context = {
  epoch: new Uint8Array(32),
  n: 4,
  window: 16,
  referencesMax: 4,
  sha256: referenceBulk.sha256,
};
const digest = '00'.repeat(32);
const start = { sequence: 0, height: 1, tip: digest, state: digest, signatures: [] };
const point = { sequence: 8, height: 5, tip: digest, state: digest };

function certificate(): CheckpointCertificate {
  const signatures = signers.slice(0, 3).map((signer, replica) => {
    const authenticator = new MessageAuthenticator({
      context,
      quorum: 3,
      keys,
      epochStart: start,
      equivocationDetector: noopEquivocationDetector(),
    });
    return {
      replica,
      proof: signMessage(authenticator, signer, {
        kind: 'checkpoint',
        ...point,
        proof: '',
      } as const).proof,
    };
  });
  return { ...point, signatures };
}

t.test(
  'message authenticator: a checkpoint certificate needs a quorum of signatures',
  async (t) => {
    const authenticator = new MessageAuthenticator({
      context,
      quorum: 3,
      keys,
      epochStart: start,
      equivocationDetector: noopEquivocationDetector(),
    });
    const valid = certificate();
    t.notOk(authenticator.verifyCertificate({ ...valid, signatures: valid.signatures.slice(1) }));
    t.ok(authenticator.verifyCertificate(valid));
    t.ok(authenticator.verifyCertificate(start));
  },
);

t.test(
  'message authenticator: the cache does not admit other signatures of a checkpoint',
  async (t) => {
    const authenticator = new MessageAuthenticator({
      context,
      quorum: 3,
      keys,
      epochStart: start,
      equivocationDetector: noopEquivocationDetector(),
    });
    const valid = certificate();
    t.ok(authenticator.verifyCertificate(valid));
    const forged = valid.signatures.map(({ replica }) => ({ replica, proof: 'ab'.repeat(64) }));
    // A replica that accepted these would forward them, and be banned for it.
    t.notOk(authenticator.verifyCertificate({ ...valid, signatures: forged }));
    t.notOk(authenticator.verifyCertificate({ ...valid, height: 6 }), 'nor another checkpoint');
    const moved = valid.signatures.map(({ replica, proof }) => ({ replica: replica + 1, proof }));
    t.notOk(authenticator.verifyCertificate({ ...valid, signatures: moved }), 'nor other signers');
  },
);
