/** The options and the session that all client commands of `verbatim coordination` have. */

import { Option } from 'commander';
import { Failure } from '../../base/failure.ts';
import { escapeControls } from '../../coordination/chain/log.ts';
import { CoordinationClient } from '../../coordination/client/client.ts';
import { parseGatewayAddress } from '../../coordination/client/link.ts';
import { CoordinationError } from '../../coordination/client/types.ts';
import { readPemFile } from '../../orderer/files/text-file.ts';
import { defineCommand, type FlagsOf, integerParser } from '../terminal/output.ts';

export type SessionFlags = FlagsOf<typeof clientCommand>;

/** `example`: what follows the name of the command. */
export function clientCommand(name: string, description: string, example: string) {
  const server = new Option('--server <addresses>', 'gateways, separated by commas');
  const auth = new Option('--auth <user:password>', 'credentials of the scheme digest');
  const sasl = new Option('--sasl <user:password>', 'authenticate with SASL (DIGEST-MD5)');
  return defineCommand(name, description, `verbatim coordination ${name} ${example}`.trimEnd())
    .addOption(server.default('127.0.0.1:2181').env('VERBATIM_GATEWAYS'))
    .addOption(auth.env('VERBATIM_GATEWAY_AUTH'))
    .addOption(sasl.env('VERBATIM_GATEWAY_SASL'))
    .option(
      '--session-timeout <ms>',
      'timeout of the session',
      integerParser(1_000, 24 * 3_600_000),
      10_000,
    )
    .option('--tls-ca <file>', 'connect with TLS, and trust this authority')
    .option('--tls-cert <file>', 'the certificate of this client')
    .option('--tls-key <file>', 'its key');
}

function readTls({ tlsCa: ca, tlsCert: cert, tlsKey: key }: SessionFlags) {
  const files = Object.entries({ ca, cert, key }).filter(([, file]) => file !== undefined);
  if (files.length === 0) return undefined;
  return Object.fromEntries(files.map(([name, file]) => [name, readPemFile(file!)]));
}

/** Parses --sasl here, because commander's error for an invalid option would print the password. */
function readSasl({ sasl }: SessionFlags) {
  if (!sasl) return undefined;
  const [, user, password] = /^([^:]+):(.*)$/s.exec(sasl) ?? [];
  if (user !== undefined && password !== undefined) return { user, password };
  throw new Failure('usage', '--sasl and VERBATIM_GATEWAY_SASL take user:password.');
}

/** Runs `work` in a session of its own. `retryMs`: how long a lost connection is tried again. */
export async function withSession(
  flags: SessionFlags,
  work: (client: CoordinationClient) => Promise<void>,
  retryMs = 10_000,
): Promise<void> {
  const gateways = flags.server.split(',');
  if (!gateways.every(parseGatewayAddress))
    throw new Failure(
      'usage',
      `"${flags.server}" is not a list of gateways, such as 127.0.0.1:2181,127.0.0.1:2182.`,
    );
  const [tls, sasl] = [readTls(flags), readSasl(flags)];
  let client: CoordinationClient | undefined;
  try {
    client = await CoordinationClient.connect({
      gateways,
      sessionTimeoutMs: flags.sessionTimeout,
      firstRetryMs: 0,
      retryMs,
      credentials: flags.auth === undefined ? [] : [flags.auth],
      ...(tls && { tls }),
      ...(sasl && { sasl }),
    });
    await work(client);
  } catch (error) {
    throw error instanceof CoordinationError ? toFailure(error) : error;
  } finally {
    await client?.close();
  }
}

function toFailure({ code, message }: CoordinationError): Failure {
  if (code === 'connection-loss')
    return new Failure(
      'unreachable',
      `The service is not available: ${message}. \`verbatim coordination start\` runs a gateway.`,
    );
  if (code === 'sasl-required')
    return new Failure(
      'rejected',
      'The gateway requires SASL. Name a user with --sasl user:password, or in VERBATIM_GATEWAY_SASL.',
    );
  const isAbsent = code === 'no-node' || code === 'session-expired';
  return new Failure(isAbsent ? 'failed' : 'rejected', `${message} (${code})`);
}

/** Data for a terminal: a string in JSON, without control characters. */
export const quoteData = (data: Uint8Array): string =>
  escapeControls(JSON.stringify(Object.values(dataJson(data))[0]));

/** Data in JSON: as text if it is UTF-8, else in base64. */
export function dataJson(
  data: Uint8Array,
): { readonly data: string } | { readonly base64: string } {
  const bytes = Buffer.from(data);
  const text = bytes.toString();
  return bytes.equals(Buffer.from(text)) ? { data: text } : { base64: bytes.toString('base64') };
}
