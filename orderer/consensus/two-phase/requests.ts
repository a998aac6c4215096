/**
 * Requests for missing links and batches, and the answers to requests for links (protocol.md §6). What
 * is missing is requested in the next tick, because it is usually on its way already, and then once per
 * status interval.
 */

import { isWellFormed } from '../shared/proposing.ts';
import { findSlot } from '../shared/state.ts';
import type { ReplicaId } from '../types.ts';
import { addLink, linksOf } from './links.ts';
import type { Effect, Link, LinkRequest } from './message.ts';
import type { Replica } from './state.ts';

/** Call at the beginning of a tick. The checks that follow note again what is still missing. */
export function forgetMissing(state: Replica): void {
  const { blockedSequences, missingLinks, linksWithoutPayload } = state;
  // `clear` allocates a new table.
  if (blockedSequences.size > 0) blockedSequences.clear();
  if (missingLinks.size > 0) missingLinks.clear();
  if (linksWithoutPayload.size > 0) linksWithoutPayload.clear();
  if (state.ticks % state.config.statusTicks !== 0) return;
  state.requestedHeads.clear();
  for (const peer of state.peers) peer.proposalsSent = 0;
}

/** Asks all replicas: only one correct replica is certain to hold a chain, and it is not known which. */
export function requestMissing(state: Replica, out: Effect[]): void {
  const { missingLinks, requestedHeads } = state;
  requestPayload(state, out);
  if (missingLinks.size === 0) return;
  // The lowest first, because the answers of a replica are limited.
  let above = state.decided;
  for (const [head, sequence] of [...missingLinks].sort((a, b) => a[1] - b[1])) {
    const message = {
      kind: 'link-request',
      sequence,
      head,
      above: Math.min(above, sequence - 1),
    } as const;
    if (!requestedHeads.has(head)) out.push({ kind: 'multicast', message });
    requestedHeads.add(head);
    above = sequence;
  }
}

/** Also call after a proposal: the payload stage decides itself how long to wait for a batch. */
export function requestPayload(state: Replica, out: Effect[]): void {
  const { linksWithoutPayload, requestedHeads, config } = state;
  if (linksWithoutPayload.size === 0) return;
  const others = [...state.peers.keys()].filter((replica) => replica !== config.self);
  for (const link of linksWithoutPayload.values()) {
    const { head, proposal, missing: references } = link;
    if (requestedHeads.has(head)) continue;
    requestedHeads.add(head);
    const areVoted = findSlot(state, proposal.sequence)?.decidedHead === head;
    const voters = others.filter((replica) => hasVotedFor(state, replica, link));
    out.push({ kind: 'fetch', references, voters, areVoted });
  }
}

function hasVotedFor(state: Replica, replica: ReplicaId, { head, proposal }: Link): boolean {
  const report = state.reports[replica]!;
  if (report.sequence < proposal.sequence) return false;
  const chain = [...linksOf(state, report, proposal.sequence - 1)];
  return chain.at(-1)?.head === head;
}

/**
 * A request is short and its answer long, so a replica gets at most K repeated links per status interval. Links above
 * all that it has got are not limited: a primary must not be able to propose faster than a replica can follow.
 */
export function onLinkRequest(
  state: Replica,
  from: ReplicaId,
  request: LinkRequest,
  out: Effect[],
): void {
  const peer = state.peers[from]!;
  const { proposalsSentTo } = peer;
  for (const { previous, proposal, digest, head } of linksOf(state, request, request.above)) {
    const isRepetition = proposal.sequence <= proposalsSentTo;
    if (isRepetition && peer.proposalsSent >= state.config.checkpointInterval) {
      const reason = 'too many requests in this status interval';
      state.config.trace?.('link request ignored', {
        reason,
        replica: from,
        sequence: proposal.sequence,
      });
      return;
    }
    if (isRepetition) peer.proposalsSent++;
    peer.proposalsSentTo = Math.max(peer.proposalsSentTo, proposal.sequence);
    const link = { previous, proposal, digest, head };
    out.push({ kind: 'send', to: from, message: { kind: 'link', link } });
  }
}

/** Keeps the link only if a chain lacks it. The links of an answer arrive from the highest down. */
export function onLink(state: Replica, from: ReplicaId, link: Link): void {
  const { config } = state;
  const { sequence } = link.proposal;
  const isMissing = state.missingLinks.get(link.head) === sequence;
  if (isMissing && isWellFormed(config, link.proposal)) {
    addLink(state, link);
    return;
  }
  const reason = isMissing ? 'its proposal is malformed' : 'it is not missing';
  config.trace?.('link ignored', { reason, replica: from, sequence });
}
