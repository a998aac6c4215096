/** The entry of the script that is loaded on demand: all that needs `ledger/` and its crypto. */
import { readBlockDetails } from './block-details.ts';
import { decodeTransaction } from './decode-transaction.ts';
import { checkProof } from './inclusion.ts';
import { readGovernance } from './trusted-configs.ts';
import { verify } from './verify.ts';

export const ledger = { readBlockDetails, decodeTransaction, verify, checkProof, readGovernance };
