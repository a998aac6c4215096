/** Says what a verified receipt or proof shows of its transaction, as lines of text or as JSON. */
import { readContent } from '../../api/formats/envelope-content.ts';
import type { CreatorJson } from '../../api/formats/json-types.ts';
import { formatTime } from '../../api/rest/text.ts';
import { escapeForTerminal } from '../../base/terminal-text.ts';
import { toBase64, toHex } from '../../base/text.ts';
import { verifyCreator } from '../../client/sign/create-envelope.ts';
import { describeCreator } from '../../ledger/creator.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { computeEnvelopeId } from '../../ledger/envelope.ts';
import { parsePublicKey } from '../../ledger/public-key.ts';

export type ProvenTransaction = {
  readonly envelope: Uint8Array;
  readonly block: number;
  readonly index: number;
  /** The agreed time of the block; 0 if it has none. */
  readonly timeMs: number;
  /** The channel setting in force at the block; undefined if the verifier does not know it. */
  readonly writers: 'anyone' | 'listed' | undefined;
  /** The public keys or certificates of the orderers, in PEM. */
  readonly ordererKeys: readonly string[];
};

/**
 * `writer`: a listed writer has signed. `key`: the key has signed, and may be anyone's. `orderer`: an
 * orderer has signed, for an unknown client. `none`: the creator may be forged.
 */
type CreatorProof = 'writer' | 'key' | 'orderer' | 'none';

/** `data` is in base64. */
export function provenTransactionJson(proven: ProvenTransaction) {
  const { data, ...members } = describe(proven);
  return { ...members, data: toBase64(data) };
}

/** The lines leave out the place, which the commands print first. */
export function provenTransactionLines(proven: ProvenTransaction): string[] {
  const { id, block, type, creator, creatorProof, data } = describe(proven);
  // The creator chooses its MSP id and its data. Neither may look like another line of this text.
  const mspId = JSON.stringify(creator.mspId);
  const dataText = escapeForTerminal(data).replace(/\r?\n$/, '');
  return [
    ...explainCreator(creatorProof, proven.writers),
    `id:       ${id}`,
    ...(type === 'MESSAGE' ? [] : [`type:     ${type}`]),
    `creator:  ${mspId}, with the key ${creator.fingerprint}`,
    `time:     ${block.time ?? 'the block has no agreed time'}`,
    `data:     ${data.length === 1 ? '1 byte' : `${data.length} bytes`}`,
    ...(data.length === 0 ? [] : dataText.split(/\r?\n/).map((line) => `  | ${line}`)),
  ];
}

function describe(proven: ProvenTransaction) {
  const { envelope, block, index, timeMs } = proven;
  const { sha256 } = nodeCrypto;
  const { content, data } = readContent(envelope, (creator) => describeCreator(sha256, creator));
  return {
    id: toHex(computeEnvelopeId(sha256, envelope)),
    block: { number: String(block), index, time: timeMs > 0 ? formatTime(timeMs) : null },
    type: content.type,
    creator: content.creator,
    creatorProof: findCreatorProof(proven, content.type, content.creator),
    data,
  };
}

function findCreatorProof(
  { envelope, writers, ordererKeys }: ProvenTransaction,
  type: string,
  { fingerprint }: CreatorJson,
): CreatorProof {
  if (writers === 'anyone') return 'none';
  // The creator of a config need not be a writer: the signatures inside the config authorise it.
  const isWriter = writers === 'listed' && type !== 'CONFIG';
  if (!isWriter && !verifyCreator(nodeCrypto, envelope)) return 'none';
  if (type === 'MESSAGE' && ordererKeys.some((pem) => fingerprintOf(pem) === fingerprint))
    return 'orderer';
  return isWriter ? 'writer' : 'key';
}

function fingerprintOf(pem: string): string | undefined {
  const key = parsePublicKey(pem);
  return key && toHex(nodeCrypto.sha256(key.spki));
}

function explainCreator(proof: CreatorProof, writers: ProvenTransaction['writers']): string[] {
  switch (proof) {
    case 'writer':
      return [];
    case 'key':
      return [
        'The key of the creator has signed. The name of its organisation (MSP) is its own claim.',
      ];
    case 'orderer':
      return ['The author is not proven: an orderer has signed the data for a client.'];
    case 'none':
      return writers === 'anyone'
        ? ['The author is not proven: the channel accepts transactions of anyone, unverified.']
        : [
            'The author is not proven: the transaction has no signature of its creator that verifies.',
          ];
  }
}
