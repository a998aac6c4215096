/** M1–M50: bugs that other implementations of such protocols had. */
import type { Mutant, OmittedMutant } from './mutant.ts';

const core = 'orderer/consensus/pbft';

export const knownBugs: readonly Mutant[] = [
  // Quorum and view
  {
    id: 'M1',
    bug: 'signs a block after its own COMMIT instead of after the decision',
    file: `${core}/commit`,
    was: 'const committed = agreedValue(config.n, quorum, (replica) => votedDigest(commits[replica], view, sequence));',
    becomes: 'const committed = votedDigest(commits[config.self], view, sequence);',
  },
  {
    id: 'M2',
    bug: 'counts q−1 PREPAREs as a quorum',
    file: `${core}/commit`,
    was: 'prepared < quorum',
    becomes: 'prepared < quorum - 1',
  },
  {
    id: 'M3',
    bug: 'counts q−1 COMMITs as a quorum',
    file: `${core}/commit`,
    was: 'agreedValue(config.n, quorum,',
    becomes: 'agreedValue(config.n, quorum - 1,',
  },
  {
    id: 'M4',
    bug: 'certifies a block with q−1 signatures',
    file: 'orderer/blocks/certifier',
    was: 'uncertified.signatures.length >= this.#options.quorum',
    becomes: 'uncertified.signatures.length >= this.#options.quorum - 1',
  },
  {
    id: 'M5',
    bug: 'uses 2f+1 as quorum for five or six replicas, too',
    file: 'ledger/fault-model',
    was: 'Math.ceil((n + f + 1) / 2)',
    becomes: '2 * f + 1',
  },
  {
    id: 'M6',
    bug: 'counts the PREPARE and the COMMIT of one replica as two votes',
    file: `${core}/commit`,
    was: 'prepared < quorum',
    becomes:
      'prepared + commits.filter((vote) => votedDigest(vote, view, sequence) === digest).length < quorum',
  },
  {
    id: 'M7',
    bug: 'counts votes of other views',
    file: `${core}/prepare`,
    was: 'vote?.view === view && vote.sequence === sequence',
    becomes: 'vote?.sequence === sequence',
  },
  {
    id: 'M8',
    bug: 'new-view: skips condition A1, and can choose a proposal that a quorum contradicts',
    file: `${core}/view-start`,
    was: 'isUnopposed(entry) && ',
    becomes: '',
  },
  {
    id: 'M9',
    bug: 'new-view: skips condition A2, and can choose a proposal that one replica invented',
    file: `${core}/view-start`,
    was: ' && isGenuine(entry)',
    becomes: '',
  },
  {
    id: 'M10',
    bug: 'new-view: chooses a null request although only q−1 replicas prepared nothing',
    file: `${core}/view-start`,
    was: 'count - prepared.length >= config.quorum',
    becomes: 'count - prepared.length >= config.quorum - 1',
  },
  {
    id: 'M11',
    bug: 'view-change: lists an accepted proposal in Q without its payload',
    file: `${core}/view-change`,
    was: 'prePrepared.push(...[...slot.prePrepared].sort(byDigest));',
    becomes:
      'prePrepared.push(...(slot.prePrepared.length > 0 || slot.accepted === undefined ? slot.prePrepared : [{ sequence: next, digest: slot.accepted, view: slot.acceptedView }]));',
  },
  {
    id: 'M12',
    bug: 'votes COMMIT in a view that it has left',
    file: `${core}/commit`,
    was: 'if (!isViewActive(state) || isNonVoting(state))',
    becomes: 'if (isNonVoting(state))',
  },
  {
    id: 'M13',
    bug: 'accepts a new-view without computing its choices again',
    file: `${core}/new-view`,
    was: 'return isDifferent ? undefined : start;',
    becomes: 'return start;',
  },
  {
    id: 'M14',
    bug: 'accepts a checkpoint as stable with one signature',
    file: `${core}/checkpoint`,
    was: 'const key = agreedValue(n, state.quorum,',
    becomes: 'const key = agreedValue(n, 1,',
  },
  {
    id: 'M15',
    bug: 'uses its consenter id as its position after others were removed',
    file: 'orderer/reconfiguration/epoch-manager',
    was: 'config.consenters.findIndex((consenter) => environment.isSelf(consenter))',
    becomes: '(config.consenters.find((consenter) => environment.isSelf(consenter))?.id ?? 0) - 1',
  },
  // Batches and attestations
  {
    id: 'M16',
    bug: 'votes PREPARE without the payload',
    file: `${core}/prepare`,
    was: 'if (!isPayloadReady(state, slot, digest, proposal))',
    becomes: 'if (false)',
  },
  {
    id: 'M17',
    bug: 'accepts a channel state without checking its digest',
    file: 'orderer/catch-up/state-transfer',
    was: 'if (this.#port.stateDigest(state) !== transfer.certificate.state)',
    becomes: 'if (false)',
  },
  {
    id: 'M18',
    bug: 'accepts a batch with f attestations instead of f+1',
    file: 'orderer/payload/batch-validator',
    was: '1 + others.length > this.#options.f',
    becomes: '1 + others.length >= this.#options.f',
  },
  {
    id: 'M19',
    bug: 'accepts a batch whose envelopes were validated under another config',
    file: 'orderer/payload/batch-receiver',
    was: 'configSequence === this.#options.configSequence && ',
    becomes: '',
  },
  {
    id: 'M20',
    bug: 'leaves the duplicate window empty after a start or a state transfer',
    file: 'orderer/blocks/blocks',
    was: 'this.duplicates.addBlocks(newest);',
    becomes: '',
  },
  {
    id: 'M21',
    bug: 'lets a second batch with the same ID take effect',
    file: 'orderer/blocks/channel-state',
    was: ' && !this.#hasTakenEffect(state, number)',
    becomes: '',
  },
  {
    id: 'M22',
    bug: 'continues to order above a config',
    file: `${core}/pre-prepare`,
    was: "if (currentProposal(state, below)?.content === 'config')",
    becomes: 'if (false)',
  },
  {
    id: 'M23',
    bug: 'reuses the incarnation number of the previous start',
    file: 'orderer/recovery/incarnation',
    was: 'last?.isTorn ? 2 : 1',
    becomes: '0',
  },
  // Vote board and memory
  {
    id: 'M25',
    bug: 'replaces a vote by a conflicting one for the same sequence',
    file: `${core}/prepare`,
    was: "const fault = { code: 'conflicting-vote',",
    becomes: "registers[from] = vote; const fault = { code: 'conflicting-vote',",
  },
  {
    id: 'M24',
    bug: 'reads a register again after it was verified',
    file: 'rdma-binding/native/memory/board.cc',
    was: 'std::memcpy(body, copy.body, registerBytes);',
    becomes:
      'local_.copy(layout_.registersAt() + registerIndex * sizeof(Register), body, registerBytes);',
  },
  {
    id: 'M27',
    bug: 'leaves the index of a register out of the MAC',
    file: 'rdma-binding/native/memory/board.cc',
    was: 'content.registerIndex = registerIndex;',
    becomes: 'content.registerIndex = 0 * registerIndex;',
  },
  {
    id: 'M28',
    bug: 'reuses a slot of the window at the decision instead of at the stable checkpoint',
    file: `${core}/slot`,
    was: 'sequence <= state.lowWatermark + state.config.window',
    becomes: 'sequence <= state.decided + state.config.window',
  },
  {
    id: 'M29',
    bug: 'does not write its registers again after a reconnect',
    file: 'orderer/transport/rdma-transport',
    was: 'if (state.isRegisterWritten[register] === 0)',
    becomes: 'if (true)',
  },
  // Durability
  {
    id: 'M31',
    bug: 'sends a vote before its record is durable',
    file: 'orderer/replica/durable-actions',
    was: 'const group = this.#currentGroup ?? this.#pendingGroups.at(-1);',
    becomes: 'const group = undefined;',
  },
  {
    id: 'M32',
    bug: 'retries a failed write',
    file: 'orderer/journal/journal-writer',
    was: "(cause) => this.#fail(new Error('cannot write the journal', { cause }))",
    becomes: '() => this.#write(group)',
  },
  {
    id: 'M33',
    bug: 'accepts an incomplete group at the end of the journal',
    file: 'orderer/journal/scan',
    was: 'group.length !== size || crc32(group.subarray(recordsOffset)) !== header.crc',
    becomes: 'group.length !== size',
  },
  {
    id: 'M34',
    bug: 'accepts groups of an earlier use of a segment file',
    file: 'orderer/journal/scan',
    was: 'const words =',
    becomes:
      'if (bytes.length > 0) serial = decodeHeader(bytes.subarray(0, sectorBytes))?.serial ?? serial; const words =',
  },
  {
    id: 'M35',
    bug: 'writes the tip file before the ledger',
    file: 'ledger/store/chain-store',
    was: 'await chain.append(batch);',
    becomes:
      'if (height > tip.value.height) await tip.write({ height, hash }); await chain.append(batch);',
  },
  {
    id: 'M36',
    bug: 'trims journal records above the stable checkpoint',
    file: 'orderer/replica/journal-compactor',
    was: 'this.#journal.whenDurable(() => this.#journal.trim(sequence));',
    becomes:
      'this.#journal.whenDurable(() => this.#journal.trim(protocol.status(this.#state).decided));',
  },
  {
    id: 'M37',
    bug: 'votes although earlier votes may be lost',
    file: `${core}/restore`,
    was: 'state.recovering = true;',
    becomes: '',
  },
  {
    id: 'M39',
    bug: 'signs a block when it is prepared instead of decided',
    file: `${core}/commit`,
    was: 'const committed = agreedValue(config.n, quorum, (replica) => votedDigest(commits[replica], view, sequence));',
    becomes:
      'const committed = countPrepares(state, { sequence, digest: slot.accepted }) >= quorum ? slot.accepted : undefined;',
  },
  {
    id: 'M40',
    bug: 'reads a block without checking its hashes',
    file: 'ledger/store/block-integrity',
    was: 'const error = integrityError(',
    becomes: 'return undefined; const error = integrityError(',
  },
  // Connections between components, limits
  {
    id: 'M41',
    bug: 'signs and appends a block again that came by state transfer',
    file: 'orderer/blocks/blocks',
    was: 'if (block !== undefined && block.number < store.height)',
    becomes: 'if (false)',
  },
  {
    id: 'M42',
    bug: 'stops the timers after a state transfer',
    file: `${core}/suspicion`,
    was: 'if (timers.behindCheckpoint > 0 || state.transferTarget > 0)',
    becomes:
      'if (timers.behindCheckpoint > 0 || state.newestCheckpoint.sequence > state.epochStart)',
  },
  {
    id: 'M43',
    bug: 'never shortens the view timeout again',
    file: `${core}/checkpoint`,
    was: 'Math.max(0, timers.doublings - 1)',
    becomes: 'timers.doublings',
  },
  {
    id: 'M44',
    bug: 'keeps view-changes to which no new-view refers, without a limit',
    file: `${core}/view-change`,
    was: 'if (state.newViews.some(',
    becomes: 'if (true || state.newViews.some(',
  },
  {
    id: 'M45',
    bug: 'rounds integers above 2^53',
    file: 'orderer/encoding/bytes',
    was: 'high < 2 ** 21 ?',
    becomes: 'true ?',
  },
  {
    id: 'M46',
    bug: 'stops a broadcast at the first peer without free space',
    file: 'rdma-binding/native/node/device.cc',
    was: 'pushed |= 1u << i;',
    becomes: 'pushed |= 1u << i; else break;',
  },
  {
    id: 'M48',
    bug: 'counts a block signature without verifying it',
    file: 'orderer/blocks/certifier',
    was: 'if (!key.verify(bytes, signature.signature))',
    becomes: 'if (false)',
  },
  {
    id: 'M49',
    bug: 'accepts signatures of consenters that were removed',
    file: 'ledger/verify/audit',
    was: 'config: inForce }',
    becomes: 'config: { ...inForce, consenters: config.consenters } }',
    tests: ['ledger/config/update'],
  },
  {
    id: 'M50',
    bug: 'publishes evidence without verifying its signatures',
    file: 'orderer/evidence/equivocation',
    was: 'this.#keys[signer]?.verify(signed, signature) === true',
    becomes: 'true',
  },
];

export const omittedMutants: readonly OmittedMutant[] = [
  { id: 'M26', bug: 'leaves the epoch out of the MAC', why: 'each connection has new keys' },
  {
    id: 'M30',
    bug: 'loses a wake-up',
    why: 'the receiver checks again at its next heartbeat: half a second later, which no test measures',
  },
  { id: 'M38', bug: 'uses a recovery point that is too low', why: 'there are no recovery points' },
  {
    id: 'M47',
    bug: 'includes the view in a block signature',
    why: 'the code that signs blocks has no access to the view',
  },
];
