/** A chain of config blocks without orderers: whatever `validateUpdate` accepts becomes the next block. */
import { encodeBlock, hashData } from '../../../ledger/block.ts';
import {
  certificateMetadata,
  consenterMetadata,
  metadataValue,
} from '../../../ledger/certificate.ts';
import { type ChannelConfig, channelConfig } from '../../../ledger/config/config.ts';
import { type Agreed, agreedPartOf } from '../../../ledger/consortium/agreed-part.ts';
import type { CardContent } from '../../../ledger/consortium/card.ts';
import { foundingBlock } from '../../../ledger/consortium/founding.ts';
import { type Approvers, approversOf } from '../../../ledger/consortium/history.ts';
import { memberUpdate } from '../../../ledger/consortium/member-update.ts';
import { configAfter } from '../../../ledger/consortium/next-config.ts';
import { changeOf, foundingOf, ownChangeOf, type Terms } from '../../../ledger/consortium/terms.ts';
import { nodeCrypto as crypto, generateSigner } from '../../../ledger/crypto/node.ts';
import { validateUpdate } from '../../../ledger/updates/update.ts';
import {
  agreedAmong,
  approvalsOf,
  cardOf,
  type Party,
  termsOf,
} from '../../support/consortium-parties.ts';

export const newKey = () => generateSigner('ed25519').signer;
const party = (name: string): Party => ({ name, member: newKey(), orderer: newKey() });
export const [alpha, gamma, delta, epsilon] = [
  party('alpha'),
  party('gamma'),
  party('delta'),
  party('epsilon'),
];
export const beta = { ...party('beta'), member: generateSigner('p256').signer };
export const three = [alpha, beta, gamma];
export const four = [...three, delta];
export const card = (of: Party, content?: Partial<CardContent>) => cardOf(crypto, of, content);
export const headers = { timestampMs: 0, nonce: new Uint8Array(24) };

export class ConfigChain {
  block: Uint8Array;
  config: ChannelConfig;
  approvers: Approvers;
  timeMs = 1.8e12;

  constructor(genesis: Uint8Array) {
    this.block = genesis;
    this.config = channelConfig(crypto, genesis);
    this.approvers = approversOf(crypto, undefined, genesis);
  }

  static found(parties = four, createdMs = 0): ConfigChain {
    const part = foundingOf('main', agreedAmong(parties.map((each) => card(each))));
    return new ConfigChain(foundingBlock(crypto, termsOf(crypto, [part], { createdMs })));
  }

  get agreed(): Agreed {
    return agreedPartOf(this.config);
  }

  /** The terms expire in an hour. */
  propose(change: Partial<Agreed>): Terms {
    const part = changeOf(this.config, { ...this.agreed, ...change });
    return termsOf(crypto, [part], { expiresMs: this.timeMs + 3_600_000 });
  }

  proposeOwn(of: Party, content?: Partial<CardContent>): Terms {
    return termsOf(crypto, [ownChangeOf(this.config, card(of, content))]);
  }

  /** Returns `applied`, or why not. */
  apply(terms: Terms, parties: readonly Pick<Party, 'member'>[]): string {
    const next = configAfter(crypto, this.config, terms);
    if (next.kind === 'rejected') return next.why;
    return this.submit(
      memberUpdate(crypto, this.config, terms, approvalsOf(terms, parties), headers),
    );
  }

  submit(envelope: Uint8Array): string {
    const verdict = validateUpdate(crypto, this.block, envelope, this.timeMs);
    if (verdict.kind === 'rejected') return verdict.why;
    const [number, data] = [this.config.block + 1, [envelope]];
    const header = {
      number,
      previousHash: this.config.hash,
      dataHash: hashData(crypto.sha256, data),
    };
    const value = metadataValue(
      number,
      consenterMetadata({ sequence: number, timeMs: this.timeMs }),
    );
    this.append(encodeBlock({ header, data, metadata: certificateMetadata(value, [], number) }));
    return 'applied';
  }

  append(block: Uint8Array): void {
    this.approvers = approversOf(crypto, this.config, block);
    this.block = block;
    this.config = channelConfig(crypto, block);
  }
}
