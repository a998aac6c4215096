/**
 * What the faulty members try with their keys, their orderers and all approvals that they have seen. Their orderers lie
 * as in any other run, and admit false signatures.
 */
import { encodeConfig } from '../../../ledger/config/encode-config.ts';
import { type Agreed, agreedPartOf, withCard } from '../../../ledger/consortium/agreed-part.ts';
import type { Card } from '../../../ledger/consortium/card.ts';
import { encodeMemberUpdate } from '../../../ledger/consortium/member-update.ts';
import { changeOf, encodeExcerpt, ownChangeOf } from '../../../ledger/consortium/terms.ts';
import { serializedIdentity } from '../../../ledger/envelope.ts';
import { configUpdate, restartRequest } from '../../../ledger/updates/update.ts';
import type { Channel } from '../../../orderer/channel/channel.ts';
import { approvalsOf, cardOf, type Party, termsOf } from '../../support/consortium-parties.ts';
import type { Keyring } from '../keys.ts';
import type { SimulatedConsortium } from './simulated-consortium.ts';

type Turn = {
  readonly consortium: SimulatedConsortium;
  readonly keys: Keyring;
  /** The orderer to which the member submits. */
  readonly channel: Channel;
  readonly id: number;
  /** With a new key for its orderer. */
  readonly self: Party;
  readonly faulty: readonly Party[];
  readonly victim: Party;
  readonly newcomer: Party;
};

/** `expiresMs`: by default never. */
function changeOwnPart({ consortium, keys, channel, faulty }: Turn, card: Card, expiresMs = 1e14) {
  const { nonce } = consortium.headers();
  const terms = termsOf(keys.credulous(), [ownChangeOf(channel.config, card)], {
    nonce,
    expiresMs,
  });
  consortium.apply(channel, { terms, approvals: approvalsOf(terms, faulty) });
}

/** Tries the own approvals twice over, and then with those that the others gave for something else. */
function changeAgreedPart(
  { consortium, keys, channel, faulty }: Turn,
  change: (agreed: Agreed) => Agreed,
  ...more: Party[]
) {
  const terms = termsOf(keys, [changeOf(channel.config, change(agreedPartOf(channel.config)))]);
  const own = approvalsOf(terms, [...faulty, ...more]);
  for (const others of [own, consortium.seen.flatMap(({ approvals }) => approvals)])
    consortium.apply(channel, { terms, approvals: [...own, ...others] });
}

function askForEpoch({ consortium, keys, channel, id }: Turn, headers = consortium.headers()) {
  const { identity } = channel.config.consenters.find((each) => each.id === id + 1)!;
  const restart = { ...consortium.headers(), id: id + 1, signer: keys.signerOf(identity)! };
  const request = restartRequest(keys, channel.epoch.configBlock, restart, headers);
  consortium.submit(channel, request, channel.config);
}

const moves: Readonly<Record<string, (turn: Turn) => void>> = {
  changeMemberKey(turn) {
    const next = { ...turn.self, member: turn.keys.signer('next key of a faulty member') };
    changeAgreedPart(
      turn,
      (agreed) => withCard(agreed, turn.id + 1, cardOf(turn.keys, next), true),
      next,
    );
  },
  lowerSettings(turn) {
    changeAgreedPart(turn, (agreed) => ({ ...agreed, settings: { ...agreed.settings, depth: 1 } }));
  },
  /** The last proposal is the one that the others want. */
  completeSeenProposals({ consortium, channel, faulty }) {
    for (const { terms, approvals } of consortium.seen.slice(0, -1))
      consortium.apply(channel, {
        terms,
        approvals: [...approvals, ...approvalsOf(terms, faulty)],
      });
  },
  attachOtherConfig({ consortium, keys, channel }) {
    const seen = consortium.seen.at(-1);
    if (seen === undefined) return;
    const next = { ...channel.config, sequence: channel.config.sequence + 1, writers: [] };
    const headers = { ...consortium.headers(), channel: next.channel };
    const excerpt = encodeExcerpt(keys, seen.terms, next.channel);
    consortium.submit(
      channel,
      encodeMemberUpdate(headers, encodeConfig(next), excerpt, seen.approvals),
      next,
    );
  },
  actAsAdministrator({ consortium, keys, channel, self: { name, member: signer } }) {
    const identity = serializedIdentity(name, signer.publicKeyPem);
    const change = { administrators: [identity], consortium: undefined };
    const update = configUpdate(
      keys,
      channel.epoch.configBlock,
      change,
      [{ identity, signer }],
      consortium.headers(),
    );
    consortium.submit(channel, update, channel.config);
  },
  takeKeyOfNewcomer(turn) {
    const orderer = { ...turn.self.orderer, publicKeyPem: turn.newcomer.orderer.publicKeyPem };
    changeOwnPart(turn, cardOf(turn.keys.credulous(), { ...turn.self, orderer }));
  },
  takeOrdererOfVictim(turn) {
    changeOwnPart(turn, cardOf(turn.keys, { ...turn.victim, orderer: turn.self.orderer }));
  },
  padEpochRequest(turn) {
    const nonce = turn.consortium.cluster.random.nonces.bytes(1000);
    askForEpoch(turn, { timestampMs: 0, nonce });
  },
  // The remaining moves are allowed. They come last, because each rules out an own change for 10 s.
  requestEpoch: (turn) => askForEpoch(turn),
  takeAddressOfNewcomer(turn) {
    const { addresses } = cardOf(turn.keys, turn.newcomer);
    changeOwnPart(turn, cardOf(turn.keys, turn.self, { addresses }));
  },
  /** The terms are valid at admission, and no longer by the clocks of the other orderers. */
  submitExpiringTerms(turn) {
    changeOwnPart(turn, cardOf(turn.keys, turn.self), Math.ceil(turn.channel.services.clock()) + 1);
  },
};

export const moveNames = Object.keys(moves);

/** `choice` selects the faulty member, and whether it submits to its own orderer or to which correct one. */
export function makeMove(consortium: SimulatedConsortium, name: string, choice: number): void {
  const { cluster, parties, channels } = consortium;
  const { keys, faultyIds, orderers } = cluster;
  const id = [...faultyIds][choice % faultyIds.size];
  if (id === undefined) return;
  const channel = choice % 3 === 0 ? orderers[id]!.channel : channels[choice % channels.length];
  if (!channel?.config.consenters.some((consenter) => consenter.id === id + 1)) return;
  const faulty = parties.filter((_, each) => faultyIds.has(each));
  const self = { ...parties[id]!, orderer: keys.signer(`faulty key ${channel.config.sequence}`) };
  const victim = parties.find((party) => !faulty.includes(party))!;
  cluster.countEvent(`faulty member: ${name}`);
  moves[name]!({ consortium, keys, channel, id, self, faulty, victim, newcomer: parties.at(-1)! });
}

/** Starts the agenda. Before each attempt of the correct members, the faulty ones make their next moves. */
export function playConsortium(consortium: SimulatedConsortium): void {
  const turns = [...(consortium.cluster.profile.memberMoves ?? [])];
  consortium.start(() => {
    for (const { name, choice } of turns.shift() ?? []) makeMove(consortium, name, choice);
  });
}
