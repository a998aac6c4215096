/**
 * Versions of the protocol between orderers. Each orderer announces the versions that it knows,
 * and every pair speaks the newest one that both know. So orderers are upgraded one by one, while
 * the others order transactions.
 *
 *     1  commit abe81dc, which does not announce its version
 *     2  announces it in the handshake (`transport/handshake.ts`)
 *     3  announces the largest frames without a hash, up to protocol 8 (`transport/rendezvous.ts`)
 *     4  supports the channel setting `fastPath`, and block signatures on demand
 *     5  supports the fault models `crash` and `hybrid`
 *     6  supports 64 consenters, and smaller rings between many (`transport/memory-budget.ts`)
 *     7  tells in the handshake which size of rings all its channels allow (`transport/link-sizes.ts`)
 *     8  may send a batch before it has signed it (`payload/earlier-versions.ts`)
 *     9  supports the channel setting `strictBlocks`, signs every batch, answers echoes (`replica/round-timer.ts`),
 *        and tells its read index (`deliver/read-index.ts`)
 *    10  supports the channel setting `proofs`, and cosigns checkpoints of its log (`proofs/log/messages.ts`)
 *    11  supports the channel setting `hardened`
 *    12  cosigns checkpoints with the current time (`proofs/log/witness.ts`)
 *    13  opens a channel with the largest `duplicateWindow` (`channel/earlier-versions.ts`)
 *
 * An orderer treats unknown bytes as an attack, so a change of the protocol follows three rules.
 * `test/cluster/upgrade.test.ts` upgrades a running network to a made-up version that follows them.
 *
 * - The layout of a message never changes. A new message, or an old one with another field, gets a
 *   new kind in `consensus/pbft/wire/codec.ts`.
 * - A new kind is sent only to peers that support it. Raise `newestProtocol`, add a line above, and
 *   compare with `transport.peerInfo(peer).protocol` before sending.
 * - What all orderers must compute alike does not depend on the version of a peer. A change of it
 *   begins with a channel setting, which is listed in `versionGates`.
 */
import type { FaultModelName } from '../../ledger/fault-model.ts';
import { ByteReader, ByteWriter } from './bytes.ts';
import { recordKinds } from './record-kinds.ts';

export const newestProtocol = 13;
export const oldestProtocol = 1;

/** The first protocol with the fast path and block signatures on demand. */
export const fastPathProtocolMin = 4;

/** The first protocol with smaller rings, and with more than `earlierConsentersMax` consenters. */
export const largeChannelProtocolMin = 6;
export const earlierConsentersMax = 33;

/** The first protocol in which the channels of an orderer share one budget of registered memory. */
export const sharedBudgetProtocolMin = 7;

/** The first protocol in which an origin is banned for a batch that it has not signed. */
export const signedBatchProtocolMin = 9;
/** The first protocol in which a replica attests every late batch (`payload/batch-life.ts`). */
export const acknowledgementProtocolMin = 11;
/** The first protocol with the frame `echo`. */
export const echoProtocolMin = 9;

/** The first protocol with the frames `readIndexRequest` and `readIndexResponse`. */
export const readIndexProtocolMin = 9;

/** The first protocol with the log's messages `timed-request` and `timed-cosignature`. */
export const timedCosignatureProtocolMin = 12;

/** The first protocol whose duplicate window, with one more block, can have more than `earlierIdsMax` IDs. */
export const largeWindowProtocolMin = 13;
export const earlierIdsMax = 2 ** 24;

type GatedSettings = {
  readonly hardened: boolean;
  readonly proofs: boolean;
  readonly strictBlocks: boolean;
  readonly faultModel: FaultModelName;
  readonly fastPath: boolean;
};

/**
 * A channel setting under which an earlier version would break the agreement. While it is in force,
 * the handshake refuses that version, and so does the journal, by a record that it does not know.
 */
export type VersionGate = {
  readonly setting: keyof GatedSettings;
  /** The value with which earlier versions can take part. */
  readonly earlierValue: GatedSettings[keyof GatedSettings];
  readonly protocolMin: number;
  readonly recordKind: number;
};

/** The newest first. A version that passes one gate passes all that follow it here. */
export const versionGates: readonly VersionGate[] = [
  // An earlier version would sign other checkpoints, and could assemble other blocks.
  { setting: 'hardened', earlierValue: false, protocolMin: 11, recordKind: recordKinds.hardened },
  // An earlier version would refuse every config that has the field, and ban the senders of the log's frames.
  { setting: 'proofs', earlierValue: false, protocolMin: 10, recordKind: recordKinds.proofs },
  // An earlier version would sign blocks that verifiers refuse, and could assemble other blocks.
  {
    setting: 'strictBlocks',
    earlierValue: false,
    protocolMin: 9,
    recordKind: recordKinds.strictBlocks,
  },
  // An earlier version would run PBFT, with other quorums.
  {
    setting: 'faultModel',
    earlierValue: 'byzantine',
    protocolMin: 5,
    recordKind: recordKinds.faultModel,
  },
  // The view change of an earlier version could undo a fast decision.
  {
    setting: 'fastPath',
    earlierValue: false,
    protocolMin: fastPathProtocolMin,
    recordKind: recordKinds.fastPath,
  },
];

/** The newest gate that these settings need; undefined if every version can take part. */
export function versionGateOf(settings: GatedSettings): VersionGate | undefined {
  return versionGates.find(({ setting, earlierValue }) => settings[setting] !== earlierValue);
}

/** The versions that an orderer announces. */
export type PeerVersion = {
  /** Version of the program, such as `0.1.0`. Empty if the peer does not announce it. */
  readonly release: string;
  readonly oldestProtocol: number;
  readonly newestProtocol: number;
};

/** The versions that this build announces, in an epoch with this gate. */
export const versionOf = (release: string, gate?: VersionGate): PeerVersion => ({
  release,
  oldestProtocol: gate?.protocolMin ?? oldestProtocol,
  newestProtocol,
});

/** The version of a peer that announces none. */
export const legacyVersion: PeerVersion = { release: '', oldestProtocol: 1, newestProtocol: 1 };

const releaseBytesMax = 64;

export function encodeVersion({
  release,
  oldestProtocol,
  newestProtocol,
}: PeerVersion): Uint8Array {
  const text = new TextEncoder().encode(release).subarray(0, releaseBytesMax);
  const writer = new ByteWriter(8 + text.length);
  return writer.u16(oldestProtocol).u16(newestProtocol).lengthPrefixed(text).finish();
}

/** Undefined if it is malformed. Later versions may append more, which is ignored. */
export function decodeVersion(bytes: Uint8Array): PeerVersion | undefined {
  const reader = new ByteReader(bytes);
  const [oldestProtocol, newestProtocol] = [reader.u16(), reader.u16()];
  const text = reader.lengthPrefixed(releaseBytesMax);
  const isValid = reader.isValid && oldestProtocol >= 1 && oldestProtocol <= newestProtocol;
  // The text appears in logs and tables.
  const release = new TextDecoder().decode(text).replace(/[^\w.+-]/g, '?');
  return isValid ? { release, oldestProtocol, newestProtocol } : undefined;
}

/** The newest version that both know; undefined if there is none. */
export function commonProtocol(a: PeerVersion, b: PeerVersion): number | undefined {
  const newest = Math.min(a.newestProtocol, b.newestProtocol);
  return newest >= Math.max(a.oldestProtocol, b.oldestProtocol) ? newest : undefined;
}

/** Why two orderers have no protocol in common, and the remedy. */
export function describeMismatch(own: PeerVersion, peer: PeerVersion): string {
  const isPeerOlder = peer.newestProtocol < own.oldestProtocol;
  const gate = versionGates.find(({ protocolMin }) => protocolMin === own.oldestProtocol);
  if (isPeerOlder && gate !== undefined)
    return `the channel setting ${gate.setting} needs protocol ${gate.protocolMin}, and the peer speaks ${peer.newestProtocol}: upgrade the peer, or change the setting to ${gate.earlierValue}`;
  const [older, newer] = isPeerOlder ? ['the peer', 'this orderer'] : ['this orderer', 'the peer'];
  return `no common protocol version: upgrade ${older} to a release between its own and that of ${newer}`;
}
