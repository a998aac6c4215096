/** The token with its process, on SoftHSM. */
import { createHash, createPublicKey, verify } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { beginPinAttempt } from '../../../fabric/hsm/refused-pin.ts';
import type { TokenSettings } from '../../../fabric/hsm/sessions.ts';
import { Token } from '../../../fabric/hsm/token.ts';
import { generateSigner, nodeCrypto } from '../../../ledger/crypto/node.ts';
import type { LogEntry } from '../../../orderer/observability/log.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { until } from '../../support/until.ts';
import { compileLibrary, SoftToken, skiOf, skipReason } from './soft-token.ts';

const library = skipReason() ? '' : compileLibrary(await makeTempFolder(t));
const { signer, privateKeyPem } = generateSigner('p256');
const key = signer.publicKeyPem;
const message = Buffer.from('message');

async function createToken(t: Test, id?: string): Promise<SoftToken> {
  const soft = new SoftToken(join(await makeTempFolder(t), 'hsm'), library);
  soft.importKey(privateKeyPem, id);
  return soft;
}

function open(t: Test, { settings }: SoftToken, changes: Partial<TokenSettings> = {}) {
  const lines: LogEntry[] = [];
  const token = new Token(
    { ...settings, ...changes },
    (entry) => lines.push(entry),
    async () => {},
  );
  t.teardown(() => token.close());
  /** The number of valid signatures among this many. The verifier refuses a high s. */
  async function sign(count: number): Promise<number> {
    const all = Array.from({ length: count }, () => token.sign(key, message, 'ordering'));
    const publicKey = nodeCrypto.publicKey(key)!;
    return (await Promise.all(all)).filter((each) => each && publicKey.verify(message, each))
      .length;
  }
  return { token, lines, sign };
}

t.jobs = 4;

t.test(
  'token: finds a key by KeyIds, else by AltID, else by its SKI',
  { skip: skipReason() },
  async (t) => {
    const soft = await createToken(t, Buffer.from('orderer 1').toString('hex'));
    const findProblem = (changes: Partial<TokenSettings>) =>
      open(t, soft, changes).token.findProblem(key);
    const ski = skiOf(privateKeyPem);
    t.equal(await findProblem({ altId: 'orderer 1' }), undefined);
    t.equal(
      await findProblem({ altId: 'other', keyIds: new Map([[ski, 'orderer 1']]) }),
      undefined,
    );
    t.match(await findProblem({}), new RegExp(`no private key .*${ski}`));
  },
);

t.test('token: signs on P-384 as Fabric does', { skip: skipReason() }, async (t) => {
  const soft = await createToken(t);
  const other = generateSigner('p384');
  const pem = other.signer.publicKeyPem;
  const point = createPublicKey(pem).export({ type: 'spki', format: 'der' }).subarray(-97);
  soft.importKey(other.privateKeyPem, createHash('sha256').update(point).digest('hex'));
  const { token } = open(t, soft);
  t.equal(await token.findProblem(pem), undefined);
  t.ok(verify('sha256', message, pem, (await token.sign(pem, message, 'request'))!));
});

t.test(
  'token: a wrong setting is named, and a wrong PIN is tried once',
  { skip: skipReason() },
  async (t) => {
    const soft = await createToken(t);
    const findProblem = (changes: Partial<TokenSettings>) =>
      open(t, soft, changes).token.findProblem(key);
    const pin = await findProblem({ pin: 'secret' });
    t.match(
      pin,
      /refuses General\.BCCSP\.PKCS11\.Pin \(C_Login returns CKR_PIN_INCORRECT, 0xa0\): correct it/,
    );
    t.notMatch(pin, 'secret');
    t.match(await findProblem({ label: 'other' }), /"other" .*no token/);
    t.match(
      await findProblem({ library: '/missing.so' }),
      /PKCS11\.Library cannot be loaded: \/missing\.so/,
    );
    t.equal(soft.count('logins'), 1);
  },
);

t.test(
  'token: lost sessions are opened again, and no signature fails',
  { skip: skipReason() },
  async (t) => {
    const soft = await createToken(t);
    const { token, lines, sign } = open(t, soft);
    await token.findProblem(key);
    soft.inject('slow');
    t.equal(await sign(40), 40);
    const signing = sign(40);
    soft.inject('reset');
    t.equal(await signing, 40);
    t.strictSame(
      lines.map(({ message }) => message),
      ['key in the HSM is usable'],
    );
  },
);

t.test('token: requests wait if it allows only one session', { skip: skipReason() }, async (t) => {
  const soft = await createToken(t);
  soft.inject('one-session', 'slow');
  const { token, sign } = open(t, soft);
  await token.findProblem(key);
  t.strictSame([await sign(20), soft.count('logins')], [20, 1]);
});

for (const [fault, why] of [
  ['removed', /C_OpenSession returns CKR_DEVICE_REMOVED, 0x32$/],
  ['hung', /not answered .*5 s$/],
  ['crashing', /has ended \(1\)$/],
  ['garbling', /not fit/],
] as const) {
  t.test(
    `token: one that is ${fault} is reported, and used when it is back`,
    { skip: skipReason() },
    async (t) => {
      const soft = await createToken(t);
      const { token, lines, sign } = open(t, soft);
      await token.findProblem(key);
      soft.inject(fault);
      // The first is noticed without a request.
      if (fault === 'removed') await until(() => token.problem !== undefined);
      t.equal(await sign(20), 0);
      t.match(token.problem, why);
      soft.end(fault);
      await until(() => token.problem === undefined);
      t.equal(await sign(20), 20);
      t.match(lines, [{ level: 'info' }, { level: 'error', why }, { level: 'info' }]);
    },
  );
}

t.test(
  "token: a vendor's own refusal is shown and not repeated, and the last try is never used",
  { skip: skipReason() },
  async (t) => {
    const soft = await createToken(t);
    soft.inject('vendor-error');
    t.match(
      await open(t, soft).token.findProblem(key),
      /C_Login returns CKR_VENDOR_DEFINED, 0x80001234/,
    );
    soft.inject('final-try');
    t.match(await open(t, soft).token.findProblem(key), /would lock it/);
    t.equal(soft.count('logins'), 1);
  },
);

t.test(
  'token: signs if the library refuses read-only sessions',
  { skip: skipReason() },
  async (t) => {
    const soft = await createToken(t);
    soft.inject('writing-only');
    t.equal(await open(t, soft).token.findProblem(key), undefined);
  },
);

t.test('token: finds a key that is newer than its library', { skip: skipReason() }, async (t) => {
  const soft = await createToken(t);
  soft.inject('one-key');
  const { token, sign } = open(t, soft);
  await token.findProblem(key);
  const renewed = generateSigner('p256');
  soft.importKey(renewed.privateKeyPem);
  soft.end('one-key');
  t.match(await token.findProblem(renewed.signer.publicKeyPem), /no private key/);
  let failures = 0;
  await until(async () => {
    failures += 5 - (await sign(5));
    return token.problemOf(renewed.signer.publicKeyPem) === undefined;
  });
  t.strictSame([failures, await sign(5)], [0, 5]);
});

t.test('format 23 (first commit 23d1ef6d): a recorded refusal holds for its attempt', async (t) => {
  const folder = await makeTempFolder(t);
  writeFileSync(join(folder, 'refused-pin-attempt'), '2\n');
  await t.rejects(beginPinAttempt(folder, 2), { message: /PinAttempt to 3/ });
  await t.resolves(beginPinAttempt(folder, 3));
});
