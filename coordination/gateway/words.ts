/**
 * Four-letter words: a connection that begins with one gets a text, and is closed. Names and layouts are
 * those of ZooKeeper, because monitors parse them.
 */
import { hostname } from 'node:os';
import { countOpenDescriptors, descriptorsMax } from '../../base/limits/descriptors.ts';
import { formatId } from '../wire/protocol.ts';
import type { Connection } from './connection.ts';
import { Statistics } from './statistics.ts';
import { type GatewayView, outstandingOf } from './view.ts';

/** Clients choose their requests by this number. */
const versionOf = ({ version }: GatewayView): string =>
  `3.8.0-verbatim-${version}, built on 01/01/1970 00:00 UTC`;

const notServing = 'This ZooKeeper instance is not currently serving requests';
/** Of the words that list sessions and paths. */
const answerMax = { lines: 100_000, characters: 16 << 20 } as const;
const cutShort = 'The answer is too long, and the rest is left out.';

function ephemeralCount({ follower }: GatewayView): number {
  const { sessions, tree } = follower.appliedChain.state;
  let count = 0;
  for (const id of sessions.keys()) count += tree.ephemeralsOf(id).size;
  return count;
}

function serverLines(view: GatewayView): string[] {
  const { connections, follower } = view;
  const { statistics } = view.totals;
  const { min, mean, max } = statistics.latency;
  return [
    `Latency min/avg/max: ${min}/${mean}/${max}`,
    `Received: ${statistics.received}`,
    `Sent: ${statistics.sent}`,
    `Connections: ${connections.size}`,
    `Outstanding: ${outstandingOf(view)}`,
    `Zxid: ${formatId(follower.appliedChain.state.zxid)}`,
    'Mode: standalone',
    `Node count: ${follower.appliedChain.state.tree.size}`,
  ];
}

function connectionLine(connection: Connection, isDetailed: boolean): string {
  const { address, clientPort, outstanding, statistics, session, timeoutMs } = connection;
  const { min, mean, max } = statistics.latency;
  const counts = `queued=${outstanding},recved=${statistics.received},sent=${statistics.sent}`;
  const details = `,sid=${formatId(session)},to=${timeoutMs},minlat=${min},avglat=${Math.floor(Number(mean))},maxlat=${max}`;
  return ` /${address}:${clientPort}[1](${counts}${isDetailed && session !== 0 ? details : ''})`;
}

function monitorLines(view: GatewayView): string[] {
  const { follower, connections, watches } = view;
  const { statistics, authenticationFailures } = view.totals;
  const { appliedChain, selector, snapshots, sequencer } = follower;
  const { tree, sessions, zxid, limits } = appliedChain.state;
  const { min, mean, max } = statistics.latency;
  const values = {
    zk_version: versionOf(view),
    // Solr reports an error if two servers are `standalone`, and expects one leader among followers.
    zk_server_state: view.hasSeenOthers ? 'standalone-replica' : 'standalone',
    zk_avg_latency: mean,
    zk_max_latency: max,
    zk_min_latency: min,
    zk_packets_received: statistics.received,
    zk_packets_sent: statistics.sent,
    zk_num_alive_connections: connections.size,
    zk_outstanding_requests: outstandingOf(view),
    zk_znode_count: tree.size,
    zk_watch_count: watches.count,
    zk_ephemerals_count: ephemeralCount(view),
    zk_approximate_data_size: tree.bytes,
    zk_global_sessions: sessions.size,
    zk_uptime: Math.round(1000 * process.uptime()),
    zk_auth_failed_count: authenticationFailures,
    ...(Number.isFinite(descriptorsMax) && {
      zk_open_file_descriptor_count: countOpenDescriptors(),
      zk_max_file_descriptor_count: descriptorsMax,
    }),
    // Telegraf drops the whole answer if a name does not begin with `zk_`.
    zk_verbatim_data_size_limit: limits.treeBytes,
    zk_verbatim_zxid: zxid,
    zk_verbatim_height: appliedChain.head.height,
    zk_verbatim_invalid_blocks: selector.invalidBlocks,
    zk_verbatim_unconfirmed_ms: Math.round(sequencer.waitingMs),
    zk_verbatim_snapshot_zxid: snapshots.newest?.zxid ?? 0,
    zk_verbatim_resident_bytes: process.memoryUsage.rss(),
  };
  return Object.entries(values).map(([name, value]) => `${name}\t${value}`);
}

/** Paths of watches may have any characters. */
const printable = (text: string): string => text.replace(/\p{Cc}/gu, '?');

/** Each heading, then its items after a tab. It reads no more pairs than an answer can show. */
function* groupLines(pairs: Iterable<readonly [heading: string, item: string]>): Generator<string> {
  const groups = new Map<string, string[]>();
  let count = 0;
  for (const [heading, item] of pairs) {
    if (!groups.get(heading)?.push(item)) groups.set(heading, [item]);
    if (++count > answerMax.lines) break;
  }
  for (const [heading, items] of groups) {
    yield printable(heading);
    for (const item of items) yield `\t${printable(item)}`;
  }
}

function* watchPairs({ watches }: GatewayView, isByPath: boolean): Generator<[string, string]> {
  for (const [{ session }, path] of watches.entries())
    yield isByPath ? [path, formatId(session)] : [formatId(session), path];
}

function* dumpLines({ follower }: GatewayView): Generator<string> {
  const { sessions, tree } = follower.appliedChain.state;
  const owners = [...sessions.keys()].filter((id) => tree.ephemeralsOf(id).size > 0);
  yield* ['SessionTracker dump:', `Global Sessions(${sessions.size}):`];
  for (const { id, timeoutMs } of sessions.values()) yield `${formatId(id)}\t${timeoutMs}ms`;
  yield* ['ephemeral nodes dump:', `Sessions with Ephemerals (${owners.length}):`];
  for (const id of owners) {
    yield `${formatId(id)}:`;
    for (const path of tree.ephemeralsOf(id)) yield `\t${path}`;
  }
}

/** A text, or lines. */
type Word = (view: GatewayView) => string | Iterable<string>;

const isServing = ({ readiness }: GatewayView): boolean => readiness.whyNotServing === undefined;

const whileServing =
  (word: Word): Word =>
  (view) =>
    isServing(view) ? word(view) : [notServing];

const publicWords: Readonly<Record<string, Word>> = {
  ruok: () => 'imok',
  isro: (view) => (isServing(view) ? 'rw' : 'null'),
  srvr: whileServing((view) => [`Zookeeper version: ${versionOf(view)}`, ...serverLines(view)]),
  mntr: whileServing(monitorLines),
  envi: (view) => [
    'Environment:',
    `zookeeper.version=${versionOf(view)}`,
    `host.name=${hostname()}`,
    `node.version=${process.versions.node}`,
  ],
  conf: ({ listener, timeoutMs, admission, follower }) => [
    `clientPort=${listener.port}`,
    `maxClientCnxns=${admission.limits.perAddress}`,
    `minSessionTimeout=${timeoutMs.min}`,
    `maxSessionTimeout=${timeoutMs.max}`,
    `serverId=${follower.sequencer.gateway}`,
  ],
  hash: ({ follower: { snapshots } }) => {
    const { newest } = snapshots;
    return newest === undefined ? [] : [`${formatId(newest.zxid)}: ${newest.digest}`];
  },
  wchs: ({ watches }) => [
    `${watches.watcherCount} connections watching ${watches.pathCount} paths`,
    `Total watches:${watches.count}`,
  ],
};

/** These show or change what ACLs protect, or what belongs to other clients. */
const localWords: Readonly<Record<string, Word>> = {
  stat: whileServing((view) => [
    `Zookeeper version: ${versionOf(view)}`,
    'Clients:',
    ...[...view.connections].map((each) => connectionLine(each, false)),
    '',
    ...serverLines(view),
  ]),
  cons: ({ connections }) => [...[...connections].map((each) => connectionLine(each, true)), ''],
  wchc: (view) => groupLines(watchPairs(view, false)),
  wchp: (view) => groupLines(watchPairs(view, true)),
  dump: dumpLines,
  srst: ({ totals }) => {
    totals.statistics = new Statistics();
    return ['Server stats reset.'];
  },
  crst: ({ connections }) => {
    for (const connection of connections) connection.statistics = new Statistics();
    return ['Connection stats reset.'];
  },
};

export const localWordNames: readonly string[] = Object.keys(localWords);

/** True if the answer takes longer with more clients. Probes use the other words. */
export const isCostlyWord = (name: string): boolean =>
  name === 'mntr' || Object.hasOwn(localWords, name);

/** Undefined if this is no word. `address`: that of the client. */
export function answerWord(view: GatewayView, name: string, address: string): string | undefined {
  const isLocal = Object.hasOwn(localWords, name);
  if (!isLocal && !Object.hasOwn(publicWords, name)) return undefined;
  if (isLocal && !view.remoteWords.includes(name) && !/^(127\.|::1$)/.test(address))
    return `${name} is not executed because the client is on another machine.\n`;
  const answer = (isLocal ? localWords : publicWords)[name]!(view);
  if (typeof answer === 'string') return answer;
  let [text, count] = ['', 0];
  for (const line of answer) {
    if (++count > answerMax.lines || text.length > answerMax.characters)
      return `${text}${cutShort}\n`;
    text += `${line}\n`;
  }
  return text;
}
