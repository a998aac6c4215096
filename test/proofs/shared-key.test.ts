/** The one key of a log: what tools need that take a single key, and what stays valid from version 0.4. */
import { createPublicKey, randomBytes, verify } from 'node:crypto';
import t from 'tap';
import { parseBlock } from '../../ledger/block.ts';
import { nodeCrypto as crypto, signerFromPem } from '../../ledger/crypto/node.ts';
import { privateKeyPemOfSeed, publicKeyOfSeed } from '../../ledger/ed25519-seed.ts';
import { getBytes } from '../../ledger/protobuf.ts';
import { proto } from '../../ledger/protobuf-fields.ts';
import { ed25519Pem } from '../../ledger/public-key.ts';
import { consenterKey, identifyLog } from '../../proofs/chain-policy.ts';
import { formatCheckpoint, parseCheckpoint, verifyCheckpoint } from '../../proofs/checkpoint.ts';
import { formatKey, formatNote, noteKey } from '../../proofs/signed-note.ts';
import { SignedChain } from '../support/signed-chain.ts';
import { LogGroup, whenAvailable } from './log-group.ts';

/** The policy, and the checkpoint of each orderer. */
async function readLog(chain: SignedChain) {
  const group = new LogGroup(chain);
  const checkpoints = await Promise.all(
    group.members.map(({ log }) => whenAvailable(() => log.readCheckpoint())),
  );
  await group.close();
  return { policy: group.policy, checkpoints };
}

const logKeysOf = (policy: string): string[] => policy.match(/(?<=^log ).*/gm) ?? [];

/** As c2sp.org/signed-note says, without the code of `proofs/`. */
function isSignedBy(verifierKey: string, note: string): boolean {
  const [, name, id, key] = /^([^+]+)\+([^+]+)\+(.+)$/.exec(verifierKey)!;
  const x = Buffer.from(key!, 'base64').subarray(1).toString('base64url');
  const publicKey = createPublicKey({ key: { kty: 'OKP', crv: 'Ed25519', x }, format: 'jwk' });
  const [text, lines] = note.split('\n\n');
  return lines!.split('\n').some((line) => {
    const [, signer, encoded = ''] = line.split(' ');
    const bytes = Buffer.from(encoded, 'base64');
    if (signer !== name || bytes.toString('hex', 0, 4) !== id) return false;
    return verify(null, Buffer.from(`${text}\n`), publicKey, bytes.subarray(4));
  });
}

const chain = new SignedChain(4, 1.7e12, { proofs: true });
chain.extend('first');
const { origin, seed } = identifyLog([chain.config])!;
const { policy, checkpoints } = await readLog(chain);
const [sharedKey = ''] = logKeysOf(policy);

t.test(
  'shared key: it is the only one of the log, at each orderer and with other members',
  async (t) => {
    const changed = chain.fork();
    changed.reconfigure(7);
    const later = await readLog(changed);
    t.strictSame([logKeysOf(policy), logKeysOf(later.policy)], [[sharedKey], [sharedKey]]);
    for (const checkpoint of [...checkpoints, ...later.checkpoints])
      t.ok(isSignedBy(sharedKey, checkpoint));

    changed.reconfigure(4, { proofs: false });
    changed.reconfigure(4, { proofs: true });
    const [next = ''] = logKeysOf((await readLog(changed)).policy);
    t.not(next.slice(-40), sharedKey.slice(-40), 'a new log has a new key');
  },
);

t.test('shared key: policies and checkpoints of version 0.4 mix with new ones', async (t) => {
  const ownKeys = chain.config.consenters.map(
    (consenter) => `log ${formatKey(consenterKey(crypto.sha256, origin, consenter, 'log'))}`,
  );
  const withLogs = (lines: readonly string[]) => policy.replace(/^log .*/m, lines.join('\n'));
  const isValid = (note: string, under: string) => verifyCheckpoint(crypto, note, under).ok;
  const earlierOf = (note: string) => note.replace(/— .*\n/, '');
  for (const checkpoint of checkpoints) {
    t.notOk(isSignedBy(sharedKey, earlierOf(checkpoint)));
    for (const note of [checkpoint, earlierOf(checkpoint)])
      t.ok(isValid(note, policy) && isValid(note, withLogs(ownKeys)));
  }
  const [first = ''] = checkpoints;
  t.notOk(
    isValid(earlierOf(first), withLogs(ownKeys.slice(1))),
    'an earlier policy means the same',
  );
  const other = noteKey(crypto.sha256, origin, 'log', publicKeyOfSeed(randomBytes(32)));
  t.notOk(isValid(first, withLogs([`log ${formatKey(other)}`])), 'a policy with another key');
  t.notOk(isValid(earlierOf(earlierOf(first)), policy), 'no signature of the log');
});

t.test('shared key: it proves nothing without the quorum', async (t) => {
  const { note, size } = parseCheckpoint(checkpoints[0]!);
  const text = formatCheckpoint({ origin, size: size + 1, root: randomBytes(32) });
  const bytes = signerFromPem(privateKeyPemOfSeed(seed)).sign(Buffer.from(text));
  const forged = formatNote({ text, signatures: [{ ...note.signatures[0]!, bytes }] });
  t.ok(isSignedBy(sharedKey, forged));
  t.notOk(verifyCheckpoint(crypto, forged, policy).ok);
});

t.test(
  'shared key: it is derived for ever in the same way, from the payload of the first config',
  async (t) => {
    const payload = getBytes(parseBlock(chain.blocks[0]!)!.data[0]!, proto.Envelope.payload);
    const key = publicKeyOfSeed(crypto.sha256(Buffer.from('verbatim/shared-key/1\n'), payload));
    t.equal(sharedKey, formatKey(noteKey(crypto.sha256, origin, 'log', key)));
  },
);

t.test('shared key: a seed has the public key that OpenSSL derives', async (t) => {
  for (let number = 0; number < 20; number++) {
    const each = crypto.sha256(Uint8Array.of(number));
    t.equal(
      ed25519Pem(publicKeyOfSeed(each)),
      signerFromPem(privateKeyPemOfSeed(each)).publicKeyPem,
    );
  }
});
