/** The requests of a load process: lists of transactions for orderers, or puts for etcd. */
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { clientMsp } from '../cli/network/home.ts';
import { signerFromPem } from '../ledger/crypto/node.ts';
import { serializedIdentity } from '../ledger/envelope.ts';
import { createPutSender, preparePut } from './etcd/puts.ts';
import type { Attempts, PreparedRequest } from './harness/request-sender.ts';
import type { PutPlan, SubmissionPlan } from './load-plans.ts';
import { type CertifiedLists, EnvelopeGenerator } from './rest/envelope-generator.ts';
import { createSubmissionSender, prepareSubmission } from './rest/submissions.ts';

export type LoadRequests = {
  /** Allocates a request. `renew` must be called before each use. */
  create(): PreparedRequest;
  /** Gives a request new transactions. Returns the number of the first one. */
  renew(request: PreparedRequest): number;
  /** Resolves when the request is confirmed, or with undefined after `stop`. */
  sendUntilConfirmed(request: PreparedRequest): Promise<Attempts | undefined>;
  stop(): void;
  /** Describes confirmed lists, given the numbers of their first transactions. */
  readonly certifiedLists?: (firstNumbers: readonly number[]) => CertifiedLists;
};

/** Signs envelopes in advance, if the plan says so. */
export function openSubmissions(plan: SubmissionPlan): LoadRequests {
  const signer = signerFromPem(readFileSync(plan.keyFile, 'utf8'));
  const envelopes = new EnvelopeGenerator({
    channel: plan.channel,
    creator: serializedIdentity(clientMsp, signer.publicKeyPem),
    size: plan.envelopeBytes,
    perList: plan.perRequest,
    signer: plan.isSigned ? signer : undefined,
  });
  envelopes.presign(plan.presignedCount);
  const sender = createSubmissionSender(plan.ports);
  return {
    create: () => prepareSubmission(envelopes.createList()),
    renew: ({ body }) => envelopes.renewList(body),
    sendUntilConfirmed: (request) => sender.sendUntilConfirmed(request),
    stop: () => sender.stop(),
    certifiedLists: (firstNumbers) => envelopes.certifiedLists(firstNumbers),
  };
}

const keyBytes = 16;
const numberBytes = 6;

/** Each put has a new key. Key and value together are as large as an envelope. */
export function openPuts({ ports, envelopeBytes }: PutPlan): LoadRequests {
  const firstKey = randomBytes(keyBytes);
  const value = Buffer.alloc(envelopeBytes - keyBytes, 'verbatim ');
  const sender = createPutSender(ports);
  let nextNumber = 0;
  return {
    create: () => preparePut(firstKey, value),
    renew({ body }) {
      body.writeUIntBE(nextNumber, keyBytes - numberBytes, numberBytes);
      return nextNumber++;
    },
    sendUntilConfirmed: (request) => sender.sendUntilConfirmed(request),
    stop: () => sender.stop(),
  };
}
