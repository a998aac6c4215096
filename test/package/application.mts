/** An application that uses the installed package, with its types: `run.mjs` compiles and runs it. */
import { readFileSync } from 'node:fs';
import {
  Client,
  type ClientOptions,
  CoordinationClient,
  CoordinationError,
  createEnvelope,
  defaultCrypto,
  generateSigner,
  ProblemError,
  type ProvenTransaction,
  type Receipt,
  signerFromPem,
  type TransactionJson,
  verifyReceipt,
} from '@verbatim-bft/verbatim';

const [url = '', home = ''] = process.argv.slice(2);
const genesis = readFileSync(`${home}/genesis.block`);
const options: ClientOptions = { orderers: [url], trust: { crypto: defaultCrypto, genesis } };
const client = new Client(options);
const data = new TextEncoder().encode('hello');

const stranger = generateSigner('ed25519').signer;
try {
  await client.submit(createEnvelope({ channel: 'main', signer: stranger, data }));
  throw new Error('a stranger may write');
} catch (error) {
  if (!(error instanceof ProblemError) || error.code !== 'not-a-writer') throw error;
}

// An orderer is no gateway.
const gateways = [url.replace('http://', '')];
const refusal = await CoordinationClient.connect({ gateways, firstRetryMs: 0 }).catch((error) => error);
if (!(refusal instanceof CoordinationError)) throw new Error('an orderer has opened a session');

const signer = signerFromPem(readFileSync(`${home}/client/key.pem`, 'utf8'));
const { id }: TransactionJson = await client.submit(
  createEnvelope({ channel: 'main', signer, data }),
);
const order = { signer, idempotencyKey: 'order-17' };
const proven: ProvenTransaction = await client.submitAndProve({ ...order, data: 'two chairs' });
if ((await client.findByKey(order)).id !== proven.id) throw new Error('the key is not found');
const receipt: Receipt = await client.receipt(id);
const verdict = verifyReceipt(defaultCrypto, receipt, genesis);
console.log(verdict.ok ? `verified: block ${verdict.block}` : verdict.why);
