import t from 'tap';
import { generateSigner, nodeCrypto } from '../../ledger/crypto/node.ts';
import { legacyVersion, versionOf } from '../../orderer/encoding/protocol-versions.ts';
import {
  encodeDialRequest,
  Handshake,
  type Identity,
  senderOf,
} from '../../orderer/transport/handshake.ts';
import { answerHello, createProof } from '../support/signing.ts';

const signers = [0, 1, 2].map(() => generateSigner('ed25519').signer);
const keys = signers.map(({ publicKeyPem }) => nodeCrypto.publicKey(publicKeyPem)!);
const cluster = Buffer.alloc(32, 'cluster');
const identities: Identity[] = signers.map((signer, self) => {
  return { self, keys, signer, cluster, registerCount: 64, version: versionOf('1.2.3') };
});
const [caller, called, third] = identities as [Identity, Identity, Identity];
const token = Buffer.alloc(24, 'token');

t.test('handshake: two orderers authenticate each other and agree on keys', async (t) => {
  const { handshake: first, hello } = Handshake.initiate(caller, 1);
  const { handshake: second, answer } = answerHello(called, hello)!;
  const proof = createProof(caller, first, answer)!;
  t.ok(second.verifyProof(proof));
  t.strictSame([first.peer, second.peer], [1, 0]);
  t.strictSame(first.macKeys().sending, second.macKeys().receiving);
  t.strictSame(first.macKeys().receiving, second.macKeys().sending);
  t.notSame(first.macKeys().sending, first.macKeys().receiving);
  t.ok(Buffer.from(second.decodeRegion(first.encodeRegion(token))!).equals(token));
  t.ok(Buffer.from(first.decodeRegion(second.encodeRegion(token))!).equals(token));
  t.equal(
    first.decodeRegion(first.encodeRegion(token)),
    undefined,
    'a reflected message is rejected',
  );
});

t.test('handshake: versions are told only if both sides know them', async (t) => {
  const old = (identity: Identity): Identity => ({ ...identity, version: legacyVersion });
  const hasVersions = (initiator: Identity, responder: Identity): boolean[] => {
    const { handshake: first, hello } = Handshake.initiate(initiator, 1);
    const { handshake: second, answer } = answerHello(responder, hello)!;
    t.ok(second.verifyProof(createProof(initiator, first, answer)!));
    t.ok(second.decodeRegion(first.encodeRegion(token)), 'both derive the same keys');
    return [first.hasVersions, second.hasVersions];
  };
  t.strictSame(hasVersions(caller, called), [true, true]);
  t.strictSame(hasVersions(old(caller), called), [false, false]);
  t.strictSame(hasVersions(caller, old(called)), [false, false]);
});

t.test('handshake: nobody between two orderers can hide that they tell versions', async (t) => {
  const { handshake, hello } = Handshake.initiate(caller, 1);
  const changed = Buffer.from(hello);
  changed[changed.length - 1]! ^= 0x80;
  t.equal(createProof(caller, handshake, answerHello(called, changed)!.answer), undefined);
});

t.test('handshake: each one produces different keys', async (t) => {
  const sending = [1, 2].map(() => {
    const { handshake, hello } = Handshake.initiate(caller, 1);
    createProof(caller, handshake, answerHello(called, hello)!.answer);
    return Buffer.from(handshake.macKeys().sending).toString('hex');
  });
  t.not(sending[0], sending[1]);
});

t.test('handshake: a corrupted byte in any message makes it fail', async (t) => {
  const corrupt = (message: Uint8Array, at: number): Buffer => {
    const corrupted = Buffer.from(message);
    corrupted[at]! ^= 0x10;
    return corrupted;
  };
  const { handshake: first, hello } = Handshake.initiate(caller, 1);
  for (let at = 0; at < hello.length; at += 7) {
    const reply = answerHello(called, corrupt(hello, at));
    t.equal(reply && createProof(caller, first, reply.answer), undefined, `hello, byte ${at}`);
  }
  const { handshake: second, answer } = answerHello(called, hello)!;
  for (let at = 0; at < answer.length; at += 7) {
    t.equal(createProof(caller, first, corrupt(answer, at)), undefined, `answer, byte ${at}`);
  }
  const proof = createProof(caller, first, answer)!;
  for (let at = 0; at < proof.length; at += 7) {
    t.notOk(second.verifyProof(corrupt(proof, at)), `proof, byte ${at}`);
  }
  const region = first.encodeRegion(token);
  for (let at = 0; at < region.length; at += 7) {
    t.equal(second.decodeRegion(corrupt(region, at)), undefined, `region, byte ${at}`);
  }
  for (const message of [hello, answer, proof, region]) {
    const short = message.subarray(0, 20);
    t.equal(answerHello(called, short), undefined);
    t.equal(createProof(caller, first, short), undefined);
    t.notOk(second.verifyProof(short));
    t.equal(second.decodeRegion(short), undefined);
  }
});

t.test('handshake: a wrong signature is rejected on either side', async (t) => {
  const impostor = { ...caller, signer: third.signer };
  const { handshake: first, hello } = Handshake.initiate(impostor, 1);
  const { handshake: second, answer } = answerHello(called, hello)!;
  t.notOk(second.verifyProof(createProof(impostor, first, answer)!));

  const honest = Handshake.initiate(caller, 1);
  const impostorReply = answerHello({ ...called, signer: third.signer }, honest.hello)!;
  t.equal(createProof(caller, honest.handshake, impostorReply.answer), undefined);
});

t.test('handshake: a hello with a wrong cluster, peer or register count is rejected', async (t) => {
  const hello = (identity: Identity, to = 1): Uint8Array => Handshake.initiate(identity, to).hello;
  t.ok(answerHello(called, hello(caller)));
  t.notOk(answerHello(called, hello({ ...caller, cluster: Buffer.alloc(32, 'other') })));
  t.notOk(answerHello(called, hello(caller, 2)));
  t.notOk(answerHello(called, hello({ ...caller, registerCount: 128 })));
  t.ok(answerHello(called, hello(third)), 'either orderer may initiate');
  t.notOk(answerHello(called, hello({ ...caller, self: 1 })));
  t.notOk(answerHello(called, hello({ ...caller, self: 7 })), 'an unknown ID');
  t.equal(senderOf(called, encodeDialRequest(third, 1)), 2);
  t.equal(senderOf(called, encodeDialRequest(third, 0)), undefined);
});

t.test('handshake: a public key of small order is rejected', async (t) => {
  const { hello } = Handshake.initiate(caller, 1);
  const weak = Buffer.from(hello);
  weak.fill(0, weak.length - 32);
  t.equal(answerHello(called, weak), undefined);
});
