/** The load of REST orderers: lists of transactions, each of which is submitted until it is confirmed. */
import { existsSync, readFileSync } from 'node:fs';
import { apiPort, clientMsp, keyFile, type Network } from '../../cli/network/home.ts';
import { signerFromPem } from '../../ledger/crypto/node.ts';
import { fastestSigner } from '../../ledger/crypto/sodium.ts';
import type { Signer } from '../../ledger/crypto-interface.ts';
import { serializedIdentity } from '../../ledger/envelope.ts';
import type { Load, LoadPlans, Results } from '../harness/load.ts';
import { createRequestLoad, planRequests, type Schedule } from '../harness/request-load.ts';
import type { Run } from './conditions.ts';
import { EnvelopeGenerator, transactionIdsOf } from './envelope-generator.ts';
import { writerKeysFile } from './network.ts';
import { createSubmissionSender, prepareSubmission, type Wait } from './submissions.ts';

type Plan = Schedule & {
  readonly network: Network;
  readonly wait: Wait;
  readonly isSigned: boolean;
  readonly isAudited?: true;
};

export function planSubmissions(network: Network, run: Run & Pick<Plan, 'isAudited'>): LoadPlans {
  const ports = network.orderers.map((id) => apiPort(network, id));
  const plan = { ...run, network, isSigned: run.writers === 'listed' };
  return { ...planRequests(import.meta.url, plan, ports), isOnOneCore: run.oneCore === 'all' };
}

/** With `isAudited`, `Load.stop` returns the IDs of the confirmed transactions, by list. */
export function openLoad(plan: Plan, results: Results): Load {
  const envelopes = clientEnvelopes(plan.network, plan.envelopeBytes, plan.isSigned);
  const sender = createSubmissionSender(plan.ports);
  const confirmedIds: string[][] = [];
  return createRequestLoad(plan, results, {
    create: ({ perRequest, wait }) => prepareSubmission(envelopes.createList(perRequest), wait),
    prepare: (count) => envelopes.presign(count),
    renew({ body }) {
      envelopes.renewList(body);
      results.signedLate += envelopes.takeSignedLate();
    },
    send: (request) => sender.sendUntilConfirmed(request),
    onConfirmed: ({ body }) => plan.isAudited && confirmedIds.push(transactionIdsOf(body)),
    report: () => confirmedIds,
  });
}

/** A client of one orderer, which submits one envelope at a time. `renew` makes the next one, and returns it as a list. */
export function openSubmitter(
  network: Network,
  id: number,
  size: number,
  wait?: Wait,
  isSigned = true,
) {
  const envelopes = clientEnvelopes(network, size, isSigned);
  const request = prepareSubmission(envelopes.createList(), wait);
  const sender = createSubmissionSender([apiPort(network, id)]);
  return {
    renew: () => envelopes.renewList(request.body),
    write: () => sender.sendUntilConfirmed(request),
    close: () => sender.stop(),
  };
}

/** Generates envelopes of the network's client, and in turns of its further writers. */
export function clientEnvelopes(network: Network, size: number, isSigned = true) {
  const { home, channel } = network;
  const toWriter = (signer: Signer) => ({
    signer,
    creator: serializedIdentity(clientMsp, signer.publicKeyPem),
  });
  const client = toWriter(fastestSigner(readFileSync(keyFile(home, 'client'), 'utf8')));
  const file = writerKeysFile(network);
  const pems: string[] = existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : [];
  return new EnvelopeGenerator({
    channel,
    creator: client.creator,
    size,
    signer: isSigned ? client.signer : undefined,
    // The fastest signer locks pages of its own, and there may be thousands of these.
    others: pems.map((pem) => toWriter(signerFromPem(pem))),
  });
}
