/** Finds the transaction of an idempotency key, whether an orderer or a writer has signed it. */
import type { Crypto } from '../../ledger/crypto-interface.ts';
import {
  creatorsOf,
  defaultMspId,
  headerKeyPattern,
  headerKeyRule,
  normalisePem,
  ordererNonceOf,
  writerNonceOf,
} from '../formats/idempotency-keys.ts';
import { text, type ValuesOf } from '../formats/json-schema.ts';
import { type Problem, schemaProblem } from '../http/errors.ts';
import type { ChannelPort } from '../port.ts';
import { integerParameter, parameter } from './schemas/parameters.ts';
import { hex } from './text.ts';

const numberMax = Number.MAX_SAFE_INTEGER;

export const keyParameters = {
  key: parameter('The idempotency key. Required', text, undefined),
  index: integerParameter('Position of the item in its list, or of the file', 0, numberMax, 0),
  client: parameter(
    'For data that an orderer has signed: the name of the client that sent it, which is empty without credentials. Default: the sender of this request',
    text,
    undefined,
  ),
  identity: parameter(
    'For data that a writer has signed: its public key or certificate, in PEM',
    text,
    undefined,
  ),
  mspId: parameter(`With \`identity\`: its MSP id. Default: \`${defaultMspId}\``, text, undefined),
  line: integerParameter('With `identity`: the line of `verbatim submit --lines`', 0, numberMax, 0),
};

type KeyQuery = ValuesOf<typeof keyParameters>;

/** `client`: the name to which the key belongs, if an orderer has signed for a client with credentials. */
type Found = { readonly id: string; readonly client?: string };

/** Undefined if this orderer has no such transaction. `sender`: the name of the client of this request. */
export async function findByKey(
  { sha256 }: Crypto,
  port: ChannelPort,
  sender: string | undefined,
  { key, index, client, identity, mspId, line }: KeyQuery,
): Promise<Found | Problem | undefined> {
  if (!key) return schemaProblem('key', 'is required');
  if (identity === undefined) {
    if (mspId !== undefined || line > 0)
      return schemaProblem(line > 0 ? 'line' : 'mspId', 'requires `identity`');
    if (!headerKeyPattern.test(key))
      return schemaProblem('key', `must be ${headerKeyRule}; write + as %2B`);
    const name = (client ?? sender) || undefined;
    const signed = await port.findSignedForClient(ordererNonceOf(sha256, name, key, index));
    return signed && { id: signed.id, ...(name && { client: name }) };
  }
  if (client !== undefined) return schemaProblem('client', 'does not apply with `identity`');
  if (normalisePem(identity) === undefined)
    return schemaProblem('identity', 'must be a public key or a certificate in PEM, URL-encoded');
  const nonce = writerNonceOf(sha256, key, index, line);
  for (const creator of creatorsOf(mspId ?? defaultMspId, identity)) {
    const id = hex(sha256(nonce, creator));
    if ((await port.transaction(id)) !== undefined) return { id };
  }
  return undefined;
}
