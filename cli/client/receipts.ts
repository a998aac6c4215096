/** Makes the receipt of `verbatim get receipt`, which discloses other transactions only where no log covers this one. */
import { Failure } from '../../base/failure.ts';
import type { Client } from '../../client/client.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { readAnchor } from '../../ledger/verify/anchor.ts';
import { type LogReceipt, makeLogReceipt, verifyReceipt } from '../../proofs/receipt.ts';
import { findProblem } from './connection.ts';

/** Undefined if no log covers the transaction. */
export async function findLogReceipt(client: Client, id: string): Promise<LogReceipt | undefined> {
  const proof = await client.proof(id).catch((error) => {
    if (findProblem(error)?.code !== 'not-logged') throw error;
  });
  if (proof === undefined) return undefined;
  const { anchor } = await client.anchor();
  const receipt = makeLogReceipt(nodeCrypto, proof, readAnchor(nodeCrypto, anchor).configs);
  if (verifyReceipt(nodeCrypto, receipt, anchor).ok) return receipt;
  throw new Failure('failed', 'The orderers have changed meanwhile. Run the same command again.');
}
