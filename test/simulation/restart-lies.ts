/** What a Byzantine orderer can tell the administrator during a restart. */

import type { RestartStateJson, VotedBlocksJson } from '../../api/formats/json-types.ts';
import { toBase64 } from '../../base/text.ts';
import { encodeBlock, hashData, headerHash, parseBlock } from '../../ledger/block.ts';
import {
  type ConsenterMetadata,
  certificateMetadata,
  consenterMetadata,
  metadataValue,
  parseCertificate,
} from '../../ledger/certificate.ts';
import { orderOf } from '../../ledger/config/config.ts';
import { encodeEnvelope, parseEnvelope } from '../../ledger/envelope.ts';
import { type Answer, decidedRank, type Step } from '../../orderer/restart/steps.ts';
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

/** The orderer takes each step, and changes its answers to those of one kind. */
export const changeAnswer =
  (kind: Step['kind'], change: (answer: Answer) => Answer | Promise<Answer>): Lie =>
  async (step, truthful) =>
    step.kind === kind ? change(await truthful()) : truthful();

export const changeState = (changes: Partial<RestartStateJson>): Lie =>
  changeAnswer('state', ({ state }) => ({ state: { ...state!, ...changes } }));

export const refuse =
  (kind: Step['kind']): Lie =>
  async (step, truthful) =>
    step.kind === kind ? { why: 'no' } : truthful();

export const ignore =
  (kind: Step['kind']): Lie =>
  (step, truthful) =>
    step.kind === kind ? Promise.reject(new Error('no response')) : truthful();

/** The orderer reports a new block of `forge` as decided, with the signatures of the true one. */
export const reportInstead = (forge: () => Promise<Uint8Array>, hasMore = false): Lie =>
  changeAnswer('report', async ({ report }) => {
    const block = { ...report!.blocks[0], block: toBase64(await forge()), rank: decidedRank };
    return { report: { blocks: [block], hasMore } };
  });

const reportOnly = (report: VotedBlocksJson): Lie => changeAnswer('report', () => ({ report }));

export function withOrder(bytes: Uint8Array, changes: Partial<ConsenterMetadata>): Uint8Array {
  const block = parseBlock(bytes)!;
  const { lastConfig } = parseCertificate(block.metadata)!;
  const value = metadataValue(lastConfig, consenterMetadata({ ...orderOf(block), ...changes }));
  return encodeBlock({ ...block, metadata: certificateMetadata(value, [], lastConfig) });
}

export const withWrongSignature = (envelope: Uint8Array): Uint8Array =>
  encodeEnvelope(parseEnvelope(envelope)!.payload, new Uint8Array(32));

type CreateLie = (liar: SimulatedOrderer, clients: SimulatedClients) => Lie;

const forEachKind = (
  kinds: readonly Step['kind'][],
  verb: string,
  lie: (kind: Step['kind']) => Lie,
) => Object.fromEntries(kinds.map((kind) => [`${verb} ${kind}`, () => lie(kind)]));

/** With `hardened`, none of these stops a restart, unless it contests a block that is not proved. */
export const restartLies: Readonly<Record<string, CreateLie>> = {
  'hides its journal': () => reportOnly({ blocks: [] }),
  'reports a gap': () => reportOnly({ blocks: [], doubt: { why: 'a gap', transactions: [] } }),
  'says that it cannot read its ledger': () =>
    reportOnly({
      blocks: [],
      isLedgerUnreadable: true,
      doubt: { why: 'damage', transactions: [] },
    }),
  'still votes': () => reportOnly({ blocks: [], mayVote: true }),
  'has more': () => reportOnly({ blocks: [], hasMore: true }),
  'reports nonsense': () => reportOnly({ blocks: [null as never] }),
  'reports a valid block of its own': (liar, clients) =>
    reportInstead(() => forgeBlock(liar, [clients.createEnvelope()])),
  'makes blocks up for ever': (liar, clients) =>
    reportInstead(() => forgeBlock(liar, [clients.createEnvelope()]), true),
  'reports a forged envelope': (liar, clients) =>
    reportInstead(() => forgeBlock(liar, [withWrongSignature(clients.createEnvelope())])),
  'reports an empty block': (liar) => reportInstead(() => forgeBlock(liar, [])),
  'calls every block invalid': () =>
    changeAnswer('check', () => ({ verdict: { accepted: 0, isInvalid: true, signatures: [] } })),
  'signs wrongly': () =>
    changeAnswer('sign', ({ verdict }) => {
      const signatures = verdict?.signatures.map(({ header }) => ({ header, signature: header }));
      return { verdict: { accepted: 0, signatures: signatures ?? [] } };
    }),
  'sees a quorum': () => changeState({ hasVotingQuorum: true }),
  'names a greater height': () => changeState({ height: 1e9 }),
  'names a lower height': () => changeState({ height: 1 }),
  'names another tip': () => changeState({ tip: '0'.repeat(64) }),
  'shows a block without a certificate': (liar, clients) => async (step, truthful) => {
    const { height } = liar.channel!.services.store;
    if (step.kind !== 'block') return changeState({ height: height + 1 })(step, truthful);
    return { blocks: [toBase64(await forgeBlock(liar, [clients.createEnvelope()]))] };
  },
  ...forEachKind(
    ['report', 'check', 'follow', 'abstain', 'sign', 'announce', 'append'],
    'refuses',
    refuse,
  ),
  ...forEachKind(['check', 'sign', 'announce', 'append'], 'ignores', ignore),
};
