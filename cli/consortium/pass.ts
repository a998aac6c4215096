/** Makes the pass of an application. To the orderers, it is like that of a member's new machine. */
import { Failure } from '../../base/failure.ts';
import type { VerifiedConfig } from '../../client/light/configs.ts';
import { formatPass } from '../../client/pass.ts';
import { signCard } from '../../ledger/consortium/card.ts';
import { generateSigner } from '../../ledger/crypto/node.ts';
import { encodeAnchor } from '../../ledger/verify/anchor.ts';
import { packProposal } from '../../orderer/files/introduction.ts';
import { dayMs } from './draft.ts';
import { signPass } from './own-change.ts';
import type { MemberSigner } from './signer.ts';

export async function printPass(config: VerifiedConfig, days: number, signer: MemberSigner) {
  const { consortium, consenters, channel } = config;
  const member = consortium?.members.find(({ key }) => key === signer.publicKeyPem);
  const addresses = consenters.find(({ id }) => id === member?.orderer)?.addresses;
  if (member === undefined || addresses === undefined) {
    const why = consortium ? 'no member with this key' : 'an owner, whose applications use tokens';
    throw new Failure('rejected', `No pass was made: the channel ${channel} has ${why}.`);
  }
  const { signer: holder, privateKeyPem: privateKey } = generateSigner('ed25519');
  const card = signCard({ name: member.name, memberKey: member.key, addresses }, holder);
  const expires = new Date(Date.now() + days * dayMs).toISOString();
  const signed = packProposal(await signPass(config, card, days * dayMs, signer));
  const anchor = encodeAnchor(config);
  process.stdout.write(formatPass({ member: member.name, expires, privateKey, signed, anchor }));
  console.error(
    `Whoever has this pass of ${member.name} can read all channels at all members until ${expires}. Keep it secret, like a token.`,
  );
}
