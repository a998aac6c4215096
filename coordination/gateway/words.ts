/**
 * Four-letter words: a connection that begins with one gets a text, and is closed. Names and layouts are
 * those of ZooKeeper, because monitors parse them.
 */
import { hostname } from 'node:os';
import type { Follower } from '../chain/follower.ts';
import { limits } from '../state/state.ts';
import type { Connection } from './connection.ts';
import type { Statistics } from './statistics.ts';
import type { Watches } from './watches.ts';

export type GatewayView = {
  readonly version: string;
  readonly port: number;
  readonly timeoutMs: { readonly min: number; readonly max: number };
  readonly connectionsMax: number;
  readonly follower: Follower;
  readonly connections: ReadonlySet<Connection>;
  readonly watches: Watches;
  readonly statistics: Statistics;
  /** False until the gateway has reached the end of the chain, and while it is cut off. */
  readonly isServing: boolean;
};

/** Clients choose their requests by this number. */
const versionOf = ({ version }: GatewayView): string =>
  `3.8.0-verbatim-${version}, built on 01/01/1970 00:00 UTC`;

const notServing = 'This ZooKeeper instance is not currently serving requests';
/** Of the words that list sessions and paths. */
const linesMax = 100_000;

const hex = (number: number): string => `0x${number.toString(16)}`;
const sum = <T>(items: Iterable<T>, of: (item: T) => number): number =>
  [...items].reduce((total, item) => total + of(item), 0);
const outstandingOf = ({ connections }: GatewayView): number =>
  sum(connections, ({ outstanding }) => outstanding);

function serverLines(view: GatewayView): string[] {
  const { statistics, connections, follower } = view;
  const { min, mean, max } = statistics.latency;
  return [
    `Latency min/avg/max: ${min}/${mean}/${max}`,
    `Received: ${statistics.received}`,
    `Sent: ${statistics.sent}`,
    `Connections: ${connections.size}`,
    `Outstanding: ${outstandingOf(view)}`,
    `Zxid: ${hex(follower.replica.state.zxid)}`,
    'Mode: standalone',
    `Node count: ${follower.replica.state.tree.size}`,
  ];
}

function connectionLine(connection: Connection, isDetailed: boolean): string {
  const { address, clientPort, outstanding, statistics, session, timeoutMs } = connection;
  const { min, mean, max } = statistics.latency;
  const counts = `queued=${outstanding},recved=${statistics.received},sent=${statistics.sent}`;
  const details = `,sid=${hex(session)},to=${timeoutMs},minlat=${min},avglat=${Math.floor(Number(mean))},maxlat=${max}`;
  return ` /${address}:${clientPort}[1](${counts}${isDetailed && session !== 0 ? details : ''})`;
}

function monitorLines(view: GatewayView): string[] {
  const { follower, statistics, connections, watches } = view;
  const { replica, selector, snapshots, sequencer } = follower;
  const { tree, sessions, zxid } = replica.state;
  const { min, mean, max } = statistics.latency;
  const values = {
    zk_version: versionOf(view),
    zk_server_state: 'standalone',
    zk_avg_latency: mean,
    zk_max_latency: max,
    zk_min_latency: min,
    zk_packets_received: statistics.received,
    zk_packets_sent: statistics.sent,
    zk_num_alive_connections: connections.size,
    zk_outstanding_requests: outstandingOf(view),
    zk_znode_count: tree.size,
    zk_watch_count: watches.count,
    zk_ephemerals_count: sum(sessions.keys(), (id) => tree.ephemeralsOf(id).size),
    zk_approximate_data_size: tree.bytes,
    zk_global_sessions: sessions.size,
    zk_uptime: Math.round(1000 * process.uptime()),
    verbatim_data_size_limit: limits.treeBytes,
    verbatim_zxid: zxid,
    verbatim_height: replica.head.height,
    verbatim_invalid_blocks: selector.invalidBlocks,
    verbatim_unconfirmed_ms: Math.round(sequencer.waitingMs),
    verbatim_snapshot_zxid: snapshots.newest?.zxid ?? 0,
    verbatim_resident_bytes: process.memoryUsage.rss(),
  };
  return Object.entries(values).map(([name, value]) => `${name}\t${value}`);
}

/** Each heading, then its items after a tab. Paths of watches may have any characters. */
const groupLines = (groups: Iterable<readonly [string, readonly string[]]>): string[] =>
  [...groups]
    .filter(([, items]) => items.length > 0)
    .flatMap(([heading, items]) => [
      printable(heading),
      ...items.map((item) => `\t${printable(item)}`),
    ]);

const printable = (text: string): string => text.replace(/\p{Cc}/gu, '?');

const watchedPaths = ({ connections, watches }: GatewayView) =>
  [...connections].map((each) => [hex(each.session), watches.pathsOf(each)] as const);

function sessionsByPath(view: GatewayView): Map<string, string[]> {
  const sessions = new Map<string, string[]>();
  for (const [session, paths] of watchedPaths(view))
    for (const path of paths) if (!sessions.get(path)?.push(session)) sessions.set(path, [session]);
  return sessions;
}

type Word = (view: GatewayView) => string | readonly string[];

const whileServing =
  (word: Word): Word =>
  (view) =>
    view.isServing ? word(view) : [notServing];

const publicWords: Readonly<Record<string, Word>> = {
  ruok: () => 'imok',
  isro: ({ isServing }) => (isServing ? 'rw' : 'null'),
  srvr: whileServing((view) => [`Zookeeper version: ${versionOf(view)}`, ...serverLines(view)]),
  mntr: whileServing(monitorLines),
  envi: (view) => [
    'Environment:',
    `zookeeper.version=${versionOf(view)}`,
    `host.name=${hostname()}`,
    `node.version=${process.versions.node}`,
  ],
  conf: ({ port, timeoutMs, connectionsMax, follower }) => [
    `clientPort=${port}`,
    `maxClientCnxns=${connectionsMax}`,
    `minSessionTimeout=${timeoutMs.min}`,
    `maxSessionTimeout=${timeoutMs.max}`,
    `serverId=${follower.sequencer.gateway}`,
  ],
  hash: ({ follower: { snapshots } }) => {
    const { newest } = snapshots;
    return newest === undefined ? [] : [`${hex(newest.zxid)}: ${newest.digest}`];
  },
  wchs: (view) => {
    const watchers = watchedPaths(view).filter(([, paths]) => paths.length > 0).length;
    const paths = sessionsByPath(view).size;
    return [
      `${watchers} connections watching ${paths} paths`,
      `Total watches:${view.watches.count}`,
    ];
  },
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
  wchc: (view) => groupLines(watchedPaths(view)),
  wchp: (view) => groupLines(sessionsByPath(view)),
  dump: ({ follower }) => {
    const { sessions, tree } = follower.replica.state;
    const owners = [...sessions.keys()].filter((id) => tree.ephemeralsOf(id).size > 0);
    return [
      'SessionTracker dump:',
      `Global Sessions(${sessions.size}):`,
      ...[...sessions.values()].map(({ id, timeoutMs }) => `${hex(id)}\t${timeoutMs}ms`),
      'ephemeral nodes dump:',
      `Sessions with Ephemerals (${owners.length}):`,
      ...groupLines(owners.map((id) => [`${hex(id)}:`, [...tree.ephemeralsOf(id)]] as const)),
    ];
  },
  srst: ({ statistics }) => {
    statistics.reset();
    return ['Server stats reset.'];
  },
  crst: ({ connections }) => {
    for (const { statistics } of connections) statistics.reset();
    return ['Connection stats reset.'];
  },
};

/** Undefined if this is no word. `address`: that of the client. */
export function answerWord(view: GatewayView, name: string, address: string): string | undefined {
  const isLocal = Object.hasOwn(localWords, name);
  if (!isLocal && !Object.hasOwn(publicWords, name)) return undefined;
  if (isLocal && !/^(127\.|::1$)/.test(address))
    return `${name} is not executed because the client is on another machine.\n`;
  const answer = (isLocal ? localWords : publicWords)[name]!(view);
  if (typeof answer === 'string') return answer;
  return answer
    .slice(0, linesMax)
    .map((line) => `${line}\n`)
    .join('');
}
