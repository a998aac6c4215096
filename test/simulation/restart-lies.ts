/** What a Byzantine orderer can tell the administrator during a restart. */

import { toBase64 } from '../../base/text.ts';
import { encodeBlock, hashData, headerHash, parseBlock } from '../../ledger/block.ts';
import {
  type ConsenterMetadata,
  certificateMetadata,
  consenterMetadata,
  metadataValue,
} from '../../ledger/certificate.ts';
import { orderOf } from '../../ledger/config/config.ts';
import { encodeEnvelope, parseEnvelope } from '../../ledger/envelope.ts';
import { decidedRank } from '../../orderer/restart/voted-blocks.ts';
import type { SimulatedClients } from './clients.ts';
import type { Lie } from './operator-restart.ts';
import type { SimulatedOrderer } from './simulated-orderer.ts';

export type Forgery = Partial<ConsenterMetadata> & { readonly isConfig?: boolean };

/** A block with these envelopes after the newest one of this orderer. */
export async function forgeBlock(
  { channel }: SimulatedOrderer,
  data: Uint8Array[],
  { isConfig = false, ...changes }: Forgery = {},
): Promise<Uint8Array> {
  const { store, crypto } = channel!.services;
  const [newest] = await store.blocks(store.height - 1, 1, 1);
  const previous = parseBlock(newest!)!;
  const last = orderOf(previous);
  const number = store.height;
  const previousHash = headerHash(crypto.sha256, previous.header);
  const header = { number, previousHash, dataHash: hashData(crypto.sha256, data) };
  const lastConfig = isConfig ? number : channel!.config.block;
  const order = consenterMetadata({ ...last, sequence: last.sequence + 1, ...changes });
  const metadata = certificateMetadata(metadataValue(lastConfig, order), [], lastConfig);
  return encodeBlock({ header, data, metadata });
}

/** The orderer reports the block of `forge` as decided, until it is asked to sign blocks. */
export function reportInstead(forge: () => Promise<Uint8Array>): Lie {
  let hasSigned = false;
  return (truthful) => ({
    ...truthful,
    async report() {
      return { blocks: hasSigned ? [] : [{ block: toBase64(await forge()), rank: decidedRank }] };
    },
    sign(blocks) {
      hasSigned ||= blocks.length > 0;
      return truthful.sign(blocks);
    },
  });
}

export const withWrongSignature = (envelope: Uint8Array): Uint8Array =>
  encodeEnvelope(parseEnvelope(envelope)!.payload, new Uint8Array(32));

export const restartLies: Readonly<
  Record<string, (liar: SimulatedOrderer, clients: SimulatedClients) => Lie>
> = {
  'hides its journal': () => (truthful) => ({ ...truthful, report: async () => ({ blocks: [] }) }),
  'reports a valid block of its own': (liar, clients) =>
    reportInstead(() => forgeBlock(liar, [clients.createEnvelope()])),
  'reports a forged envelope': (liar, clients) =>
    reportInstead(() => forgeBlock(liar, [withWrongSignature(clients.createEnvelope())])),
  'refuses every block': () => (truthful) => ({
    ...truthful,
    check: async () => ({ accepted: 0, why: 'no', signatures: [] }),
  }),
  'signs wrongly': () => (truthful) => ({
    ...truthful,
    async sign(blocks) {
      const { signatures, ...verdict } = await truthful.sign(blocks);
      return {
        ...verdict,
        signatures: signatures.map(({ header }) => ({ header, signature: header })),
      };
    },
  }),
};
