/** Attacks with votes and block signatures that apply to any protocol. */
import { signedBytes } from '../../../ledger/certificate.ts';
import { signatureFrame } from '../../../orderer/blocks/signature-frames.ts';
import { ByteReader } from '../../../orderer/encoding/bytes.ts';
import type { AttackHooks } from './interceptor.ts';
import { type AttackSetup, isFrame, isVote, viewTimeoutMs } from './messages.ts';

/** Sends votes just before the view times out. */
export function delayVotes(setup: AttackSetup): AttackHooks {
  return {
    transformSent(to, message) {
      if (!isVote(setup, message)) return [message];
      setup.schedule(0.9 * viewTimeoutMs(setup), () => setup.send(to, message));
      return [];
    },
  };
}

/** Follows the protocol, but signs no blocks. */
export function withholdBlockSignatures(): AttackHooks {
  return {
    transformSent: (_to, message) => (isFrame(message, 'blockSignature') ? [] : [message]),
  };
}

/** Signs conflicting blocks with one number for the two halves of the peers. */
export function equivocateBlockSignatures({ signer }: AttackSetup): AttackHooks {
  return {
    transformSent(to, message) {
      const isSignature = isFrame(message, 'blockSignature');
      if (!isSignature || to % 2 === 0) return [message];
      const reader = new ByteReader(message.bytes);
      const [number] = [reader.u64(), reader.u8()];
      const [identifier, , metadataValue, header] = [0, 1, 2, 3].map(() =>
        reader.lengthPrefixed(message.bytes.length),
      ) as [Uint8Array, Uint8Array, Uint8Array, Uint8Array];
      // The last bytes of a header belong to the data hash.
      const forgedHeader = header.slice();
      forgedHeader.fill(0xff, -8);
      const signature = signer.sign(signedBytes(metadataValue, identifier, forgedHeader));
      const blockSignature = { identifierHeader: identifier, signature };
      const bytes = signatureFrame(
        { number, metadataValue, headerDer: forgedHeader },
        blockSignature,
        false,
      );
      return [{ ...message, bytes }];
    },
  };
}
