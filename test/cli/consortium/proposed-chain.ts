/** The certified chain of a consortium without orderers, and proposals for it. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { foundNetwork } from '../../../cli/consortium/changes.ts';
import { draftChange } from '../../../cli/consortium/draft.ts';
import type { Proposal } from '../../../cli/consortium/proposal-file.ts';
import { rootOf, type VerifiedConfig } from '../../../client/light/configs.ts';
import { type Agreed, agreedPartOf } from '../../../ledger/consortium/agreed-part.ts';
import { foundingBlock } from '../../../ledger/consortium/founding.ts';
import { memberUpdate } from '../../../ledger/consortium/member-update.ts';
import { changeOf, ownChangeOf, parseTerms, type Terms } from '../../../ledger/consortium/terms.ts';
import { generateSigner, nodeCrypto } from '../../../ledger/crypto/node.ts';
import { validateUpdate } from '../../../ledger/updates/update.ts';
import { encodeAnchor, followConfigs } from '../../../ledger/verify/anchor.ts';
import { certifiedBlock } from '../../support/certified-block.ts';
import { approvalsOf, cardOf } from '../../support/consortium-parties.ts';
import { members } from '../../support/model-chain.ts';

export const parties = ['alpha', 'beta', 'gamma', 'delta', 'epsilon'].map((name, index) => {
  const { signer: member, privateKeyPem } = generateSigner('ed25519');
  const { signer: orderer, port } = members[index]!;
  const addresses = { api: `http://localhost:${port}`, transport: `localhost:${port + 100}` };
  const party = { name, member, orderer, privateKeyPem };
  return { ...party, card: cardOf(nodeCrypto, party, { addresses }) };
});

export const termsIn = ({ terms }: Proposal) => parseTerms(nodeCrypto, terms) as Terms;

export const approved = (proposal: Proposal, by = parties.slice(0, 3)): Proposal => ({
  ...proposal,
  approvals: approvalsOf(termsIn(proposal), by),
});

export class ProposedChain {
  readonly founding = draftChange(
    [],
    foundNetwork(
      'main',
      parties.slice(0, 4).map(({ card }) => card),
    ),
  );
  readonly genesis = foundingBlock(nodeCrypto, termsIn(this.founding));
  readonly blocks = [this.genesis];
  config = rootOf(nodeCrypto, this.genesis);

  propose(change: Partial<Agreed>, validMs?: number): Proposal {
    const part = changeOf(this.config, { ...agreedPartOf(this.config), ...change });
    return draftChange([this.config], [part], validMs);
  }

  proposeWindow(window: number, validMs?: number): Proposal {
    return this.propose({ settings: { ...this.config.settings, window } }, validMs);
  }

  /** Delta begins a new epoch, as it may without the others. */
  moveOn(): void {
    const delta = parties[3]!;
    this.apply(
      approved(draftChange([this.config], [ownChangeOf(this.config, delta.card)]), [delta]),
    );
  }

  apply(proposal: Proposal): void {
    const options = { timestampMs: 0, nonce: new Uint8Array(24) };
    this.submit(
      memberUpdate(nodeCrypto, this.config, termsIn(proposal), proposal.approvals, options),
    );
  }

  /** False if the envelope is rejected. */
  submit(envelope: Uint8Array): boolean {
    const { bytes, hash: epoch } = this.config;
    const lastConfig = this.blocks.length;
    const timeMs = 60_000 * lastConfig;
    if (validateUpdate(nodeCrypto, bytes, envelope, timeMs).kind === 'rejected') return false;
    const signers = members.slice(0, 4);
    this.blocks.push(certifiedBlock(bytes, [envelope], signers, { lastConfig, timeMs, epoch }));
    this.config = followConfigs(nodeCrypto, this.config, this.blocks) as VerifiedConfig;
    return true;
  }

  writeAnchor(folder: string): string {
    const file = join(folder, 'main.anchor');
    writeFileSync(file, encodeAnchor(this.config));
    return file;
  }
}
