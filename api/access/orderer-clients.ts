/**
 * Other orderers as clients. A key may read a channel while the newest config of that channel lists it, or while it
 * shows an approved proposal of the consortium that would list it, or the pass of a member. So these clients need no entry in `clients.json`.
 */
import type { Socket } from 'node:net';
import { type ProvedKey, provedKeyOf } from '../http/key-handshakes.ts';
import type { ChannelPort } from '../port.ts';
import { type Client, withIncludedRoles } from './roles.ts';

/** A rate limit would slow down copying the chain. */
const reader = { roles: withIncludedRoles(['reader']), requestsPerSecond: 0, isGuest: true };
const orderer: Client = { ...reader, name: 'another orderer', isOrderer: true };
const newcomer: Client = { ...reader, name: 'a guest of a member' };

type Verdict = { readonly isAdmitted: boolean; readonly config: number; readonly atMs: number };

/** A proposal is checked again after this time, because it expires. */
const verdictAgeMaxMs = 10_000;
/** For each connection and channel. */
const verdicts = new WeakMap<ProvedKey, WeakMap<ChannelPort, Verdict>>();

function findVerdict(key: ProvedKey, channel: ChannelPort, ageMaxMs: number): boolean | undefined {
  const verdict = verdicts.get(key)?.get(channel);
  if (verdict === undefined || verdict.config !== channel.chain().lastConfigBlock) return undefined;
  return performance.now() - verdict.atMs < ageMaxMs ? verdict.isAdmitted : undefined;
}

export function findOrdererClient(key: ProvedKey, channel: ChannelPort): Client | undefined {
  if (channel.ordererKeys?.includes(key.id)) return orderer;
  // Twice the age, so that no verdict runs out between `checkProposal` and this call.
  return findVerdict(key, channel, 2 * verdictAgeMaxMs) ? newcomer : undefined;
}

/** Has the channel judge the proposal that a connection shows. Undefined if there is nothing to wait for. */
export function checkProposal(
  socket: Socket,
  channel: ChannelPort | undefined,
): Promise<void> | undefined {
  const key = provedKeyOf(socket);
  if (key?.attachment === undefined || channel === undefined) return undefined;
  if (channel.ordererKeys?.includes(key.id)) return undefined;
  if (findVerdict(key, channel, verdictAgeMaxMs) !== undefined) return undefined;
  return channel.administration?.admitsNewcomer(key.pem, key.attachment).then((isAdmitted) => {
    const verdict = {
      isAdmitted,
      config: channel.chain().lastConfigBlock,
      atMs: performance.now(),
    };
    verdicts.set(key, (verdicts.get(key) ?? new WeakMap()).set(channel, verdict));
  });
}
