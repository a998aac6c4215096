/** The checks of `/readyz`. */
import { type Check, failedCheck } from '../../api/port.ts';
import type { ApiDependencies } from './dependencies.ts';

/** An orderer is not ready while a write to its journal takes this long. */
const slowDiskMs = 1_000;
/** Nor while work has waited this long without a new block. */
const stalledMsMax = 5_000;

const missingSummary = failedCheck(
  'ledger',
  'no summary',
  'it lacks the remembered transactions of pruned blocks: if no other orderer has them, restore a backup',
);

const awaitedHistory = failedCheck(
  'start',
  'not voting yet',
  'it votes when the others have confirmed that its folder is not an old copy',
);

const awaitedBlocks = failedCheck(
  'start',
  'blocks are missing',
  'it is rebuilding the newest blocks from its journal, or fetching them from the others',
);

const awaitedConnections = failedCheck(
  'start',
  'connections are missing',
  'it votes, and waits at most connectSeconds for the orderers that it has not reached yet',
);

/**
 * A disruption budget stops the next orderer as soon as this one is ready, and the rest is a quorum only if all of it is
 * connected. But while a DNS cache has an old address, a running orderer looks like one that is down, and what the others
 * say about it is only a claim. So an orderer waits for all others: once, and at most until its process is `secondsMax` old.
 * By then the caches have its address. No orderer, down or Byzantine, can prolong that wait or bring it back.
 */
export function awaitConnections(secondsMax = 0, uptime = process.uptime) {
  let isAwaiting = true;
  return (hasAllConnections: boolean): boolean => {
    if (hasAllConnections || uptime() >= secondsMax) isAwaiting = false;
    return isAwaiting;
  };
}

const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;

/** The readiness checks, each with the observed value and, if there is one, the required one. */
export function readinessChecks({
  epochs,
  readinessMonitor,
  isAwaitingConnections,
  journal,
  store,
}: ApiDependencies): Check[] {
  const { channel, self, backlog } = epochs;
  const { consensus, config, transport, signer } = channel;
  if (self < 0) {
    const hint =
      'the channel config does not list this orderer with its key: it copies blocks and does not vote';
    return [failedCheck('consenter', 'no', hint)];
  }
  const { view, requestedView } = consensus;
  const lag = readinessMonitor.lagOf(consensus);
  const { n, quorum } = config.faultModel;
  const isConnected = (peer: number): boolean => peer === self || transport.isConnected(peer);
  const notVoting = config.consenters.flatMap(({ id }, peer) => {
    if (!isConnected(peer)) {
      const { problem } = transport.peerInfo(peer);
      return [`no connection to ${id}${problem === undefined ? '' : ` (${problem})`}`];
    }
    const state = peer === self ? consensus : channel.currentStatusOf(peer);
    if (state === undefined) return [`no status from ${id} yet`];
    if (backlog.isSilent(peer)) return [`${id} is connected, but has stopped reporting its status`];
    if (state.recovering) return [`${id} may have lost votes`];
    return state.lacksCounter ? [`${id} cannot use its counter`] : [];
  });
  const voters = n - notVoting.length;
  const recoveringCount = config.consenters.filter((_, peer) =>
    peer === self ? consensus.recovering : consensus.peers[peer]?.status?.recovering,
  ).length;
  // Only a quorum of the others can begin the epoch in which they vote again.
  const isRestartNeeded = n - recoveringCount < quorum;
  const command = config.consortium
    ? 'verbatim consortium propose restart'
    : `verbatim ${config.fabricConfig === undefined ? '' : 'fabric '}network restart`;
  const recoveryHint = isRestartNeeded
    ? `it may have lost votes, as have too many others: \`${command}\` continues`
    : `it may have lost votes, and ${epochs.recoveryWait}`;
  const hasNoSpare = notVoting.length > 0 && voters === quorum;
  const { conflict } = channel;
  const history = failedCheck(
    'history',
    `another block ${conflict}`,
    `the others have certified another block ${conflict}, because old copies of folders were started: see docs/backup.md, "Two chains"`,
  );
  // Otherwise a rolling restart would stop the next orderer before this one can take its place.
  const start = [
    consensus.isAwaitingPeerHistory && awaitedHistory,
    backlog.isStarting && awaitedBlocks,
    isAwaitingConnections?.(config.consenters.every((_, peer) => isConnected(peer))) &&
      awaitedConnections,
  ].find(Boolean);
  const isStalled = backlog.stalledMs >= stalledMsMax && voters >= quorum && !consensus.recovering;
  const progress = {
    name: 'progress',
    pass: false,
    observed: seconds(backlog.stalledMs),
    limit: seconds(stalledMsMax),
    hint: 'transactions are waiting, and no block is certified although a quorum is connected: check the disks and the logs of all orderers',
  };
  return [
    ...(conflict === undefined ? [] : [history]),
    ...(signer.device === undefined ? [] : [keyCheck(signer.device.problem)]),
    ...(config.faultModel.name === 'hybrid' ? [counterCheck(epochs)] : []),
    ...(channel.lacksSummary ? [missingSummary] : ledgerChecks(store, channel.awaitedBlock)),
    ...(start && voters >= quorum ? [start] : []),
    ...(isStalled ? [progress] : []),
    {
      name: 'quorum',
      pass: voters >= quorum,
      observed: String(voters),
      limit: String(quorum),
      ...(isRestartNeeded && { needsRestart: true }),
      hint: [
        notVoting.join(', '),
        ...(hasNoSpare ? ['if one more is lost, nothing is ordered'] : []),
        ...(isRestartNeeded && !consensus.recovering ? [`\`${command}\` continues`] : []),
      ].join('; '),
    },
    {
      name: 'agreement',
      pass: view === requestedView,
      observed: `view ${view}`,
      hint: view === requestedView ? '' : `changing to view ${requestedView}`,
    },
    {
      name: 'lag',
      pass: !channel.isCatchingUp && lag === 0,
      observed: channel.isCatchingUp ? 'catching up' : lag > 0 ? `up to ${lag} blocks` : 'none',
      hint:
        lag > 0 && !channel.isCatchingUp
          ? `the others have up to ${lag} blocks more, and they do not arrive here: check the load of this machine and the network, above all that all hosts and switches have the same MTU`
          : '',
    },
    {
      name: 'disk',
      pass: journal.waitMs < slowDiskMs,
      observed: seconds(journal.waitMs),
      limit: seconds(slowDiskMs),
      hint: journal.waitMs < slowDiskMs ? '' : 'votes wait for the disk of this orderer',
    },
    {
      name: 'recovering',
      pass: !consensus.recovering,
      observed: String(consensus.recovering),
      hint: consensus.recovering ? recoveryHint : '',
    },
  ];
}

function keyCheck(problem: string | undefined): Check {
  return problem === undefined
    ? { name: 'key', pass: true, observed: 'usable', hint: '' }
    : failedCheck('key', 'not usable', `this orderer does not vote, because ${problem}`);
}

function counterCheck({ counter, counterProblem }: ApiDependencies['epochs']): Check {
  const pass = counterProblem === undefined;
  const isReachable = counter.status.kind === 'reachable';
  const observed = pass ? 'usable' : isReachable ? 'not usable' : 'unreachable';
  return { name: 'counter', pass, observed, hint: counterProblem ?? '' };
}

/** It passes unless the order waits for the block: an orderer with one old damaged block still serves all others. */
function ledgerChecks(
  { damagedBlocks }: ApiDependencies['store'],
  awaited: number | undefined,
): Check[] {
  const [first] = damagedBlocks.keys();
  if (first === undefined) return [];
  const hint = `block ${awaited ?? first} is damaged, and no other orderer has sent a copy yet`;
  return [
    {
      name: 'ledger',
      pass: awaited === undefined,
      observed: `${damagedBlocks.size} damaged`,
      hint,
    },
  ];
}
