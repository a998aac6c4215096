/** `verbatim coordination start`: runs a gateway. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createSecureContext } from 'node:tls';
import { InvalidArgumentError } from 'commander';
import type { FollowerOptions } from '../../coordination/chain/follower.ts';
import { describeError } from '../../coordination/chain/log.ts';
import { isListedGateway } from '../../coordination/chain/snapshot-file.ts';
import { parseAddress } from '../../coordination/client/link.ts';
import { Gateway, type GatewayOptions } from '../../coordination/gateway/gateway.ts';
import { jsonLog } from '../../orderer/observability/log.ts';
import { optimiseEarly } from '../../orderer/runtime/optimise-early.ts';
import { version } from '../../orderer/runtime/version.ts';
import { errorCode, Failure } from '../failure.ts';
import { exampleHelp, integerParser } from '../output.ts';
import { type ChainFlags, chainCommand, followerOptions } from './chain-options.ts';

type StartFlags = ChainFlags & {
  readonly listen: GatewayOptions['listen'];
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  readonly tlsCa?: string;
  readonly minSessionTimeout: number;
  readonly maxSessionTimeout: number;
  readonly maxConnections: number;
  readonly reapInterval: number;
  readonly superDigest?: string;
};

function parseListen(text: string): GatewayOptions['listen'] {
  const address = parseAddress(/^:?\d+$/.test(text) ? `127.0.0.1:${text.replace(':', '')}` : text);
  if (address !== undefined) return address;
  throw new InvalidArgumentError('It must be an address and a port, such as 127.0.0.1:2181.');
}

function readTls({ tlsCert, tlsKey, tlsCa }: StartFlags): GatewayOptions['tls'] {
  if ((tlsCert ?? tlsKey ?? tlsCa) === undefined) return undefined;
  if (tlsCert === undefined || tlsKey === undefined)
    throw new Failure('usage', 'TLS needs both --tls-cert and --tls-key.');
  const tls = {
    cert: readFileSync(tlsCert),
    key: readFileSync(tlsKey),
    ...(tlsCa && { ca: readFileSync(tlsCa) }),
  };
  if (tls.ca?.includes('BEGIN CERTIFICATE') === false)
    throw new Failure('configuration', `${tlsCa} has no certificate in PEM.`);
  try {
    createSecureContext(tls);
  } catch (error) {
    const why = describeError(error);
    throw new Failure(
      'configuration',
      `${tlsCert} and ${tlsKey} are not a certificate and its key in PEM: ${why}.`,
    );
  }
  return tls;
}

async function start(flags: StartFlags): Promise<void> {
  const { listen, minSessionTimeout: min, maxSessionTimeout: max } = flags;
  if (min > max)
    throw new Failure('usage', '--min-session-timeout is above --max-session-timeout.');
  // A log on a full disk or a closed pipe must not end the gateway.
  process.stderr.on('error', () => {});
  const log = jsonLog('info', (line) => process.stderr.write(line));
  const tls = readTls(flags);
  optimiseEarly();
  const options = followerOptions(flags, log);
  const stopped = Promise.race(['SIGINT', 'SIGTERM', 'SIGHUP'].map((name) => once(process, name)));
  const gateway = await Gateway.start({
    ...options,
    listen,
    version,
    tls,
    timeoutMs: { min, max },
    superDigest: flags.superDigest,
    connectionsMax: flags.maxConnections,
    reapIntervalMs: flags.reapInterval,
  }).catch((error) => {
    if (errorCode(error) !== 'EADDRINUSE') throw error;
    throw new Failure(
      'configuration',
      `Port ${listen.port} is in use. Choose another one with --listen.`,
    );
  });
  const hint = setTimeout(() => explainWait(gateway, options), 3_000);
  void gateway.ready.then(() => {
    clearTimeout(hint);
    const { head, state } = gateway.follower.replica;
    const address = `${listen.host.includes(':') ? `[${listen.host}]` : listen.host}:${gateway.port}`;
    if (head.config.settings.writers === 'anyone')
      console.error(
        'Warning: this channel has writers=anyone, so that an orderer can write as a gateway.',
      );
    if (!/^(127\.|::1$|localhost$)/.test(listen.host))
      console.error(
        'Warning: clients on other machines have to trust this gateway and the network to it.',
      );
    console.log(
      `Gateway ready at ${address}: ${state.tree.size} nodes, ${head.height} blocks. Ctrl-C stops it.`,
    );
  });
  await stopped;
  await gateway.close();
}

function explainWait({ follower }: Gateway, { credentials }: FollowerOptions): void {
  const { config, height } = follower.replica.head;
  const isWriter =
    config.settings.writers === 'anyone' || isListedGateway(config, credentials.creator);
  const remedy = isWriter
    ? '`verbatim network status` shows which orderers are running'
    : 'The channel does not list this key as a writer: `verbatim network allow` adds it';
  console.error(
    `The gateway is not ready yet, and has applied ${height} blocks (${follower.selector.lastFailure}). ${remedy}.`,
  );
}

const timeoutMs = integerParser(1_000, 24 * 3_600_000);

export const startCommand = chainCommand('start')
  .description("run a gateway: it serves ZooKeeper's clients, and verifies every block itself")
  .option('--listen <address>', 'address for clients (default: 127.0.0.1:2181)', parseListen)
  .option('--tls-cert <file>', 'serve with TLS, with this certificate')
  .option('--tls-key <file>', 'the key of that certificate')
  .option('--tls-ca <file>', 'require certificates of this authority from clients')
  .option('--min-session-timeout <ms>', 'the least timeout that clients get', timeoutMs, 4_000)
  .option('--max-session-timeout <ms>', 'the greatest one', timeoutMs, 40_000)
  .option(
    '--max-connections <number>',
    'connections at a time',
    integerParser(1, 1_000_000),
    10_000,
  )
  .option(
    '--reap-interval <ms>',
    'how often containers and nodes with a TTL are deleted',
    integerParser(100, 24 * 3_600_000),
    60_000,
  )
  .option(
    '--super-digest <user:hash>',
    'the identity of the scheme digest that has all permissions',
  )
  .addHelpText(
    'after',
    exampleHelp(
      'verbatim coordination start --listen 127.0.0.1:2182',
      'VERBATIM_API=host1:8001,host2:8001,host3:8001,host4:8001 verbatim coordination start --genesis genesis.block --key key.pem',
    ),
  )
  .action((flags: Partial<StartFlags>) =>
    start({ listen: parseListen('2181'), ...flags } as StartFlags),
  );
