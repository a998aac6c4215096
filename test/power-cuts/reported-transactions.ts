/** Submits transactions, and records those that an orderer has reported as certified or decided. */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { waitUntil } from '../../bench/harness/servers.ts';
import { auditNetwork } from '../../bench/rest/audit.ts';
import { createEnvelopeSigner } from '../../cli/client/envelopes.ts';
import { apiUrl, clientMsp, genesisFile, keyFile, type Network } from '../../cli/network/home.ts';
import { Client } from '../../client/client.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { decideList } from '../networks/plain-requests.ts';

export type ReportedTransaction = {
  readonly id: string;
  /** Its place in the chain. */
  readonly block: string;
  readonly index: number;
};

/** The stage for which a client waits. */
export type Wait = 'decided' | 'certified';

const envelopesPerList = 5;
const paceMs = 20;
const certificationTimeoutMs = 30_000;

/** Clients that submit until `stop`, one for each orderer. */
export class TransactionLoad {
  readonly reported: ReportedTransaction[];
  readonly #done: Promise<unknown>;
  #isStopped = false;

  /** `reported`: the list that is continued. The clients take their stages from `waits` in turn. */
  constructor(
    network: Network,
    reported: ReportedTransaction[],
    waits: readonly Wait[] = ['certified'],
  ) {
    this.reported = reported;
    const { home, channel } = network;
    const sign = createEnvelopeSigner({ key: keyFile(home, 'client'), msp: clientMsp, channel });
    const urls = network.orderers.map((id) => apiUrl(network, id));
    this.#done = Promise.all(
      urls.map((_, own) =>
        this.#submit(sign, [...urls.slice(own), ...urls.slice(0, own)], waits[own % waits.length]!),
      ),
    );
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#done;
  }

  async #submit(sign: (data: Uint8Array) => Uint8Array, orderers: readonly string[], wait: Wait) {
    const client = new Client({ orderers, silenceMs: 500 });
    while (!this.#isStopped) {
      const list = Array.from({ length: envelopesPerList }, () => sign(Buffer.from('power cut')));
      // Without a response, nothing was reported.
      const submitted =
        wait === 'decided' ? decideList(orderers[0]!, list) : client.submitList(list);
      for (const { id, block } of await submitted.catch(() => [])) {
        if (id && block) this.reported.push({ id, block: block.number, index: block.index });
      }
      await sleep(paceMs);
    }
  }
}

/**
 * Checks that these transactions get to their places without a new one, that the orderers order
 * another one, that all have the same valid chain, and that each proves transactions from before and after the cut. Throws with the first violation.
 */
export async function checkReported(
  network: Network,
  reported: readonly ReportedTransaction[],
): Promise<void> {
  const client = new Client({ orderers: network.orderers.map((id) => apiUrl(network, id)) });
  const height = Math.max(0, ...reported.map(({ block }) => Number(block))) + 1;
  await waitUntil(
    () => `without a new transaction, the reported block ${height - 1} is not in the chain`,
    async () => Number((await client.chain()).height) >= height,
    certificationTimeoutMs,
  );
  const { id } = await client.submitData(Buffer.from('after the power cut'));
  await auditNetwork(network, [...reported.map(({ id }) => id), id]);
  for (const { id, block, index } of reported) {
    const place = (await client.transaction(id)).block;
    if (place?.number !== block || place.index !== index)
      throw new Error(`${id} moved from ${block}/${index} to ${place?.number}/${place?.index}`);
  }
  const trust = { crypto: nodeCrypto, genesis: readFileSync(genesisFile(network.home)) };
  for (const orderer of network.orderers) {
    // With `trust`, a proof is returned only if it verifies.
    const own = new Client({ orderers: [apiUrl(network, orderer)], trust });
    for (const each of [...reported.slice(-1), { id }]) await own.proof(each.id);
  }
}
