/** The steps of a verification. `ledger/verify.ts` runs them, and `parts/verification.ts` shows them. */

export const steps = {
  genesis: ['Genesis', 'Block 0 has the hash that you trust.'],
  configs: [
    'Orderers',
    'Each change of the orderers since block 0 is certified by those before it.',
  ],
  hash: ['Hash', 'The hash belongs to the header, and the header to the transactions.'],
  link: ['Link', 'The header has the hash of the previous block.'],
  certificate: ['Certificate', 'A quorum of the orderers has signed the header.'],
  inclusion: ['Inclusion', 'What this page shows is in the block.'],
  creator: ['Creator', 'The key of the creator has signed the transaction.'],
} as const;

export type StepName = keyof typeof steps;

/**
 * `unproven`: nothing is wrong, but the step proves less than its description says. `failed`: the data
 * is wrong. `interrupted`: the data could not be loaded.
 */
export type StepResult = {
  readonly state: 'running' | 'passed' | 'unproven' | 'failed' | 'interrupted';
  readonly text: string;
};

/** What the user has pasted cannot be read. That says nothing about the orderer. */
export class PasteError extends Error {}
