/** The flags of `verbatim coordination start`. */
import { Command, InvalidArgumentError } from 'commander';
import { type Address, parseGatewayAddress } from '../../coordination/client/link.ts';
import { watchBytesCeiling } from '../../coordination/gateway/gateway.ts';
import { localWordNames } from '../../coordination/gateway/words.ts';
import { type FlagsOf, integerParser } from '../terminal/output.ts';
import type { ChainFlags } from './chain-options.ts';

export type StartFlags = ChainFlags & FlagsOf<typeof startFlags>;

function parseListen(text: string): Address {
  const address = parseGatewayAddress(
    /^:?\d+$/.test(text) ? `127.0.0.1:${text.replace(':', '')}` : text,
  );
  if (address !== undefined) return address;
  throw new InvalidArgumentError('It must be an address and a port, such as 127.0.0.1:2181.');
}

/** The default port is that for clients. */
export function parseOperationsListen(text: string): Address {
  if (/(^|:)\d+$/.test(text)) return parseListen(text);
  throw new InvalidArgumentError('It must be an address and a port, such as 127.0.0.1:9181.');
}

const parseList = (text: string): string[] => text.split(',').map((item) => item.trim());

function parseWords(text: string): readonly string[] {
  const words = text === '*' ? localWordNames : parseList(text);
  if (words.every((word) => localWordNames.includes(word))) return words;
  throw new InvalidArgumentError(
    `It must be * or some of ${localWordNames.join(',')}. All other words are always answered.`,
  );
}

const timeoutMs = integerParser(1_000, 24 * 3_600_000);
const connections = integerParser(1, 1_000_000);

export const startFlags = new Command()
  .option('--listen <address>', 'address for clients (default: 127.0.0.1:2181)', parseListen)
  .option(
    '--operations-listen <address>',
    'address for /metrics, /livez and /readyz (default: none)',
    parseOperationsListen,
  )
  .option('--tls-cert <file>', 'serve with TLS, with this certificate')
  .option('--tls-key <file>', 'the key of that certificate')
  .option('--tls-ca <file>', 'require certificates of this authority from clients')
  .option('--sasl-users <file>', "ZooKeeper's JAAS file, with users in its section Server")
  .option('--sasl-super-users <names>', 'those of them that have all permissions', parseList)
  .option('--require-sasl', 'serve only clients that authenticate as one of these users')
  .option(
    '--super-digest <user:hash>',
    'the identity of the scheme digest that has all permissions',
  )
  .option(
    '--remote-words <words>',
    `four-letter words that other machines may use, too: * or some of ${localWordNames.join(',')}`,
    parseWords,
  )
  .option('--min-session-timeout <ms>', 'the least timeout that clients get', timeoutMs, 4_000)
  .option('--max-session-timeout <ms>', 'the greatest one', timeoutMs, 40_000)
  .option('--max-connections <number>', 'connections at a time', connections, 10_000)
  .option(
    '--max-connections-per-address <number>',
    'those of one address (default: all)',
    connections,
  )
  .option(
    '--max-watch-bytes <number>',
    "memory for the watches of all clients (default: a quarter of Node's heap)",
    integerParser(1 << 20, watchBytesCeiling),
  )
  .option(
    '--max-buffered-bytes <number>',
    'memory for their requests and unread replies (default: 256 MiB, less below 4 GiB of memory)',
    integerParser(16 << 20, 2 ** 31),
  )
  .option(
    '--reap-interval <ms>',
    'how often containers and nodes with a TTL are deleted',
    integerParser(100, 24 * 3_600_000),
    60_000,
  );
