/** The shipped codec and authenticator of a protocol, so that a core gets only what an orderer would pass to it. */

import type { Signer } from '../../../ledger/crypto-interface.ts';
import type { FaultModel } from '../../../ledger/fault-model.ts';
import type {
  Authenticator,
  CodecContext,
  Protocol,
  Tagged,
  Vote,
} from '../../../orderer/consensus/interface.ts';
import { genesisCertificate } from '../../consensus/core-simulation/simulated-chain.ts';
import { signMessage } from '../../support/signing.ts';
import { unlessUnencodable } from '../adversary/wire-codec.ts';
import { Keyring } from '../keys.ts';
import type { Forgery } from './lie.ts';

export class CoreWire {
  readonly #protocol: Protocol;
  readonly #context: CodecContext;
  /** By replica. */
  readonly #authenticators: readonly Authenticator<Tagged>[];
  readonly #signers: readonly Signer[];

  constructor(protocol: Protocol, context: CodecContext, { n, quorum }: FaultModel) {
    const keyring = new Keyring();
    const signers = Array.from({ length: n }, (_, id) => keyring.signer(`orderer ${id}`));
    const common = {
      context,
      quorum,
      keys: signers.map(({ publicKeyPem }) => keyring.publicKey(publicKeyPem)!),
      epochStart: genesisCertificate,
      equivocationDetector: { observe: () => {} },
    };
    this.#protocol = protocol;
    this.#context = context;
    this.#authenticators = signers.map(() => protocol.createAuthenticator(common));
    this.#signers = signers;
  }

  sign(signer: number, message: Tagged): Tagged {
    return signMessage(this.#authenticators[signer]!, this.#signers[signer]!, message);
  }

  /** The message as its receiver decodes it. Undefined if it is malformed, or has an invalid signature. */
  transmit(from: number, { fields, signsAgain }: Forgery): Tagged | undefined {
    const message = fields as Tagged;
    const decode = unlessUnencodable(() =>
      this.#encode(signsAgain && 'proof' in fields ? this.sign(from, message) : message),
    );
    const decoded = decode?.();
    return decoded && this.#authenticators[from]!.isAuthentic(from, decoded) ? decoded : undefined;
  }

  /** Returns the function that decodes the bytes. */
  #encode(message: Tagged): () => Tagged | undefined {
    const [{ messages, votes }, context] = [this.#protocol, this.#context];
    switch (messages.laneOf(message)) {
      case 'frame': {
        const { kind, bytes } = messages.encodeFrame(message);
        return () => messages.decodeFrame(context, kind, bytes);
      }
      case 'proposal': {
        const bytes = messages.encodeProposal(message);
        return () => messages.decodeProposal(context, bytes);
      }
      case 'vote': {
        const vote = message as Vote<Tagged>;
        const bytes = votes.encode(vote);
        return () => votes.decode(context.window, votes.indexOf(context.window, vote), bytes);
      }
    }
  }
}
