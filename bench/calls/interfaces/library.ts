/** The calls through the client library of a build, as `docs/applications.md` writes them. */
import { readFileSync } from 'node:fs';
import type { Client } from '../../../client/client.ts';
import type { createEnvelope } from '../../../client/sign/create-envelope.ts';
import type { nodeCrypto, signerFromPem } from '../../../ledger/crypto/node.ts';
import type { Calls, LibraryPlace } from './calls.ts';
import { check, checkData, checkProof, dataOf, Tally } from './events.ts';

type Exports = {
  readonly Client: typeof Client;
  readonly createEnvelope: typeof createEnvelope;
  readonly defaultCrypto: typeof nodeCrypto;
  readonly signerFromPem: typeof signerFromPem;
};

const decoder = new TextDecoder();

export async function openLibrary(place: LibraryPlace): Promise<Calls> {
  const library = (await import(place.module)) as Exports;
  const { orderers, channel } = place;
  const trust = { crypto: library.defaultCrypto, genesis: readFileSync(place.genesisFile) };
  const signer = library.signerFromPem(readFileSync(place.keyFile, 'utf8'));
  const createClient = () => new library.Client({ orderers, trust });
  const client = createClient();
  return {
    async write(event) {
      const submission = { signer, idempotencyKey: event.key, data: dataOf(event) };
      const { data, proof } = await client.submitAndProve(submission);
      checkData(decoder.decode(data), event);
      check(proof !== undefined, 'no proof');
    },
    async writeList(events) {
      const envelopes = events.map((event) =>
        library.createEnvelope({ channel, signer, idempotencyKey: event.key, data: dataOf(event) }),
      );
      const items = await client.submitList(envelopes);
      check(items.length === events.length, items);
      return items.map((item) => {
        check(item.status === 200, item);
        return { id: item.id, block: Number(item.block!.number) };
      });
    },
    async lookUp(event) {
      const { data } = await client.findByKey({ signer, idempotencyKey: event.key });
      checkData(decoder.decode(data), event);
    },
    prove: async (event) => checkProof(await client.proof(event.id), event),
    // A range is read by a new client, which cannot remember the blocks of the last time.
    async follow(range) {
      const tally = new Tally(range);
      const options = { position: null, type: 'MESSAGE', from: range.from };
      for await (const { data } of createClient().transactionStream(options)) {
        tally.add(decoder.decode(data));
        if (tally.isComplete) break;
      }
      tally.checkComplete();
    },
    async readPages(range) {
      const tally = new Tally(range);
      const query = { type: 'MESSAGE', decode: 'text', from: range.from } as const;
      for await (const { data } of createClient().transactions(query)) tally.add(data as string);
      tally.checkComplete();
    },
  };
}
