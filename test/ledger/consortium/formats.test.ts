/** Cards, terms and their updates as bytes from outside. */
import t from 'tap';
import { addressesError } from '../../../ledger/config/addresses.ts';
import { withCard } from '../../../ledger/consortium/agreed-part.ts';
import { parseCard } from '../../../ledger/consortium/card.ts';
import { memberUpdate } from '../../../ledger/consortium/member-update.ts';
import { configAfter } from '../../../ledger/consortium/next-config.ts';
import {
  encodeExcerpt,
  encodeTerms,
  parseExcerpt,
  parseTerms,
} from '../../../ledger/consortium/terms.ts';
import { nodeCrypto as crypto } from '../../../ledger/crypto/node.ts';
import { encodeMessage } from '../../../ledger/protobuf-messages.ts';
import { validateUpdate } from '../../../ledger/updates/update.ts';
import { approvalsOf, termsOf } from '../../support/consortium-parties.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { beta, ConfigChain, card, epsilon, headers, three } from './config-chain.ts';

const random = new SeededRandom(1n, 'consortium formats');
const chain = ConfigChain.found();
const terms = chain.propose(withCard(chain.agreed, 4, card(epsilon), true));

/** Copies in which a byte is changed or added, or the end is missing. */
const damaged = (bytes: Uint8Array, length: number): Uint8Array[] =>
  Array.from({ length }, () => {
    const [at, byte] = [random.below(bytes.length), 1 + random.below(255)];
    if (random.chance(0.8)) return bytes.with(at, bytes[at]! ^ byte);
    return random.chance(0.5)
      ? bytes.subarray(0, at)
      : Uint8Array.from([...bytes].toSpliced(at, 0, byte));
  });
const isPlainError = (result: unknown) => typeof result === 'string' && /^[ -~]+$/.test(result);

t.test('card: any damage gives an error in plain text', async (t) => {
  const valid = card(beta);
  t.strictSame(parseCard(crypto, valid.bytes), valid);
  t.ok(damaged(valid.bytes, 300).every((bytes) => isPlainError(parseCard(crypto, bytes))));
  t.throws(() => card({ ...beta, name: 'Beta' }), /a name begins/);
  t.throws(() => card({ ...epsilon, orderer: beta.member }), /Ed25519/);
});

t.test('addresses: only a host and a port are accepted', async (t) => {
  const api = 'https://[2001:db8::1]:443';
  t.equal(addressesError({ api, transport: 'a-1.invalid:65535' }), undefined);
  for (const transport of [
    'a',
    'a:0',
    'a:65536',
    '-a:1',
    'a b:1',
    'u@a:1',
    'a:1/b',
    'a:1\n',
    api,
  ]) {
    t.match(addressesError({ api, transport }), /transport/);
    t.match(addressesError({ api: `http://${transport}`, transport: 'a:1' }), /API/);
  }
});

t.test('terms: damaged ones are refused, or are canonical and have another id', async (t) => {
  const isHarmless = (bytes: Uint8Array): boolean => {
    const parsed = parseTerms(crypto, bytes);
    if (typeof parsed === 'string') return isPlainError(parsed);
    configAfter(crypto, chain.config, parsed);
    return parsed.id !== terms.id && Buffer.compare(encodeTerms(parsed), bytes) === 0;
  };
  t.ok(damaged(encodeTerms(terms), 300).every(isHarmless));
  const parts = Array.from({ length: 1001 }, () => ({}));
  t.match(parseTerms(crypto, encodeMessage('Terms', { parts })), /more than 1000 parts/);
});

t.test('terms: an excerpt has their id, and cannot be approved in their place', async (t) => {
  const both = termsOf(crypto, [...terms.channels, { ...terms.channels[0]!, channel: 'trade' }]);
  const excerpt = encodeExcerpt(crypto, both, 'main');
  t.match(parseExcerpt(crypto, excerpt), { id: both.id });
  t.equal(parseTerms(crypto, excerpt), 'it hides a part');
});

t.test('member update: any damage is rejected', async (t) => {
  const options = { ...headers, nonce: new Uint8Array(0) };
  const envelope = memberUpdate(
    crypto,
    chain.config,
    terms,
    approvalsOf(terms, [...three, epsilon]),
    options,
  );
  const isValid = (bytes: Uint8Array) =>
    validateUpdate(crypto, chain.block, bytes, 0).kind === 'update';
  t.ok(isValid(envelope));
  t.notOk(damaged(envelope, 100).some(isValid));
});
