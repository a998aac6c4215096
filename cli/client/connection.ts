/**
 * Selects the orderers that a command uses and the block 0 it trusts, and explains failed requests.
 */
import { existsSync } from 'node:fs';
import { type CommandUnknownOpts, Option } from 'commander';
import { attempt } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { formatAddress } from '../../base/text.ts';
import { confirmProblem } from '../../client/ask/rejections.ts';
import { AbandonedBlockError } from '../../client/follow/abandoned-blocks.ts';
import {
  hasUnknownOutcome,
  isRejection,
  isRejectionStatus,
  isTlsFailure,
  ProblemError,
  ResponseError,
} from '../../client/transport/request.ts';
import type { NextConfig } from '../../ledger/config/config.ts';
import { commonReason } from '../../ledger/verify/rejection.ts';
import { describeInstalled, findInstalledConfig, ownApiUrl } from '../machine/orderer-folder.ts';
import {
  apiUrl,
  channelFile,
  channelUrl,
  findNetwork,
  genesisFile,
  isMemberHome,
  lostNetworkAdvice,
  type Network,
  networkFile,
  networkHome,
  ownCardFile,
} from '../network/home.ts';
import { errorCode } from '../terminal/file-errors.ts';
import { findOwnAnchor, findPass, readAnchorFile, trustedBytes } from './anchors.ts';

/** The value of `--channel`. Undefined stands for the channel in the URLs, or else the first one. */
let selectedChannel: string | undefined;

/** The option `--channel`. It selects the channel for all functions of this file. */
export function channelOption() {
  const about = "the channel (default: that in VERBATIM_API, or the network's first)";
  return new Option('--channel <name>', about).argParser((name: string) => {
    selectedChannel = name;
    return name;
  });
}

/** Gives the options `--genesis` and `--channel` to a command, or else to each of its subcommands. */
export function withChainOptions(command: CommandUnknownOpts): CommandUnknownOpts {
  command.commands.forEach(withChainOptions);
  if (command.commands.length > 0) return command;
  return command.addOption(genesisOption()).addOption(channelOption());
}

/** The base URLs of the selected channel. Earlier versions serve only the first channel. */
export function ordererUrls(urls = networkUrls()): string[] {
  const ofPass = findPass()?.config.channel;
  if (ofPass && !channelInUrls())
    return urls.map((url) => channelUrl(url, selectedChannel ?? ofPass));
  const implied = process.env['VERBATIM_API'] ? channelInUrls() : readNetwork()?.channel;
  const isInUrls = selectedChannel === implied;
  return urls.map((url) => channelUrl(url, isInUrls ? undefined : selectedChannel));
}

/** The URLs in `$VERBATIM_API`, separated by commas, else those of the pass or the network, else those that this server knows. */
export function networkUrls(): string[] {
  const urls = process.env['VERBATIM_API'];
  const addresses = urls?.split(',').filter((address) => address.trim() !== '') ?? [];
  if (addresses.length > 0) return addresses.map(parseUrl);
  const pass = findPass();
  if (pass) return [...pass.orderers.keys()];
  const network = findNetwork();
  if (network) return network.orderers.map((id) => apiUrl(network, id));
  const installed = findInstalledConfig(networkHome());
  if (installed) return findMemberUrls() ?? [ownApiUrl(installed)];
  if (existsSync(ownCardFile(networkHome())))
    throw new Failure(
      'configuration',
      'This server has a card, and no orderer. `verbatim consortium join <proposal>` installs one. If it was lost, see docs/backup.md, "A lost disk".',
    );
  throw new Failure(
    'configuration',
    `There is no network in ${networkHome()}. Start one with \`npm start\`, or set VERBATIM_API to the URL of an orderer. ${lostNetworkAdvice}`,
  );
}

/** False if the user has chosen to rely on the given orderers, however few they are. */
export const asksMembers = (): boolean => process.env['VERBATIM_ASK_MEMBERS'] !== 'false';

/**
 * The URLs of all orderers under a config, by default that of the anchor. The first is the member's own. Undefined unless
 * this is a member's server whose commands are given no URLs.
 */
export function findMemberUrls(given?: NextConfig): string[] | undefined {
  if (process.env['VERBATIM_API'] || !asksMembers() || findPass() || readNetwork())
    return undefined;
  const installed = findInstalledConfig(networkHome());
  const config = installed && (given ?? findOwnAnchor(undefined));
  if (!installed || config?.consortium === undefined) return undefined;
  return [...new Set([ownApiUrl(installed), ...Object.values(otherUrls(config, installed.id))])];
}

/** The API URLs of all orderers but one, by consenter id. A connection by an orderer's key ignores the scheme. */
export function otherUrls({ consenters }: NextConfig, ownId: number): Record<string, string> {
  const entries = consenters
    .filter(({ id }) => id !== ownId)
    .map(({ id, addresses, host, port }) => [
      id,
      addresses?.api ?? `http://${formatAddress({ host, port })}`,
    ]);
  // A faulty member can list a host that no URL may have.
  return Object.fromEntries(entries.filter(([, url]) => URL.canParse(String(url))));
}

/** The channel in the URLs of `$VERBATIM_API`, such as `localhost:9444/channels/trade`. */
export function channelInUrls(): string | undefined {
  return channelOfUrl(process.env['VERBATIM_API'] ?? '');
}

/** Undefined if the URL names no channel, and so means the first one. */
export const channelOfUrl = (url: string): string | undefined =>
  /\/channels\/([^/,]+)/.exec(url)?.[1];

/** `https` if the environment or the network has settings for TLS. */
function defaultScheme(): string {
  const { VERBATIM_CA, VERBATIM_CERTIFICATE } = process.env;
  return VERBATIM_CA || VERBATIM_CERTIFICATE || readNetwork()?.tls ? 'https' : 'http';
}

/** The URLs that the user has given to this command, in the environment or as an option. */
export const namedUrls = new Set<string>();

/** Adds the scheme to an address such as `localhost:8003`, and removes a final `/v1`. */
export function parseUrl(text: string): string {
  const address = text.trim();
  const url = /^https?:\/\//i.test(address) ? address : `${defaultScheme()}://${address}`;
  const isHostMissing = /^:?\d+$/.test(address); // Only a port: a number would be an IP address.
  const hasOtherScheme = /:\/\/.*:\/\//.test(url);
  if (URL.canParse(url) && !/\s/.test(url) && !isHostMissing && !hasOtherScheme) {
    namedUrls.add(url);
    return url.replace(/\/+$/, '').replace(/\/v1$/, '');
  }
  throw new Failure(
    'usage',
    `"${address}" is not the URL of an orderer, such as http://localhost:8001 or 10.0.0.1:8001. Several are separated by commas.`,
  );
}

let genesisFileOfFlag: string | undefined;

/** The value of `--genesis`. */
export const selectedGenesisFile = (): string | undefined => genesisFileOfFlag;

/** The option `--genesis`. It names the root of trust for all that the command reads and writes. */
export function genesisOption() {
  const about = "trusted block 0, or a trust anchor (default: the network's)";
  return new Option('--genesis <file>', about).argParser((file: string) => {
    genesisFileOfFlag = file;
    return file;
  });
}

/**
 * Reads block 0 or an anchor from the file, else from the local network. Never fetched from an orderer, because
 * all verification is based on it.
 */
export function readTrustedGenesis(file = genesisFileOfFlag): Uint8Array {
  const genesis = file === undefined ? findLocalGenesis() : trustedBytes(readAnchorFile(file));
  if (genesis) return genesis;
  const [home, name] = [networkHome(), selectedChannel];
  const isFurther = name !== undefined && existsSync(genesisFile(home));
  throw new Failure(
    'configuration',
    `No trusted block 0 found in ${isFurther ? channelFile(home, name) : genesisFile(home)}. Name its file with --genesis <file>.`,
  );
}

function findLocalGenesis(): Uint8Array | undefined {
  const root = findOwnAnchor(selectedChannel ?? channelInUrls()) ?? findOwnAnchor(selectedChannel);
  return root && trustedBytes(root);
}

/**
 * Converts the error of a failed request to a Failure with an explanation. Returns other errors as
 * they are.
 */
export function requestFailure(error: unknown): unknown {
  const failure = explainRequestError(error);
  if (!hasUnknownOutcome(error) || !(failure instanceof Failure)) return failure;
  return new Failure(
    failure.kind === 'unreachable' ? 'unreachable' : 'timeout',
    `The outcome is unknown: an orderer may have accepted the transaction. ${failure.message}`,
  );
}

/** The problem with which orderers have answered a failed request. A rejection does not count if all its senders may lie. */
export function findProblem(error: unknown): ProblemError | undefined {
  const errors: unknown[] = error instanceof AggregateError ? error.errors : [error];
  const problems = errors.filter((each) => each instanceof ProblemError);
  const common = confirmProblem(
    problems.map(({ problem }) => problem),
    Math.max(1, Math.ceil(errors.length / 2)),
  );
  if (common !== undefined) return new ProblemError(common);
  return problems.find(({ problem }) => !isRejectionStatus(problem.status));
}

function explainRequestError(error: unknown): unknown {
  if (error instanceof AbandonedBlockError) {
    return new Failure(
      'unverified',
      `The chain of the orderers lacks block ${error.block} that was shown here, and may lack earlier ones: they were restored from a backup, the channel was created again, or a faulty one has sent it. \`verbatim tail\` shows the blocks that they have now.`,
    );
  }
  if (error instanceof ProblemError) {
    const { code, detail, status } = error.problem;
    const hint =
      code === 'no-credentials'
        ? ' VERBATIM_TOKEN sets the token of this command. Behind an HTTP proxy, it must be one of `clients add --text-token`, and such a token goes only to the URLs in VERBATIM_API.'
        : '';
    return new Failure(status === 404 ? 'failed' : 'rejected', `${detail} (${code})${hint}`);
  }
  if (error instanceof AggregateError) {
    const problem = findProblem(error);
    if (problem !== undefined) return explainRequestError(problem);
    const [first] = error.errors;
    // The answer of a survivor says more than the silence of the others.
    const answer = isTlsFailure(first)
      ? first
      : error.errors.find((each) => each instanceof ResponseError);
    const inner = error.errors.find(isRejection) ?? answer ?? first;
    if (inner instanceof ProblemError)
      return new Failure(
        'unreachable',
        `Too few orderers confirm this answer of one: ${inner.message} (${inner.code}) ${startAdvice()} ${survivorAdvice}`,
      );
    if (inner instanceof ResponseError) {
      const reason = commonReason(error.errors);
      const cause = reason ? `${inner.message} (${reason})` : inner.message;
      const isOutage = error.errors.some((each) => each instanceof TypeError);
      const advice = isOutage ? ` ${startAdvice()} ${survivorAdvice}` : '';
      return new Failure('unreachable', `No orderer returned a valid response: ${cause}.${advice}`);
    }
    if (isTlsFailure(inner)) {
      return new Failure(
        'unreachable',
        `No TLS connection to an orderer: ${reasonOf(inner)}. The orderer must use TLS with a valid certificate for the name in its URL; VERBATIM_CA names the file of its CA.`,
      );
    }
    return new Failure(
      'unreachable',
      `No orderer returned a valid response: ${reasonOf(inner)}. ${startAdvice()}`,
    );
  }
  return error;
}

const survivorAdvice =
  'To read from one orderer and take its word, name only its URL in VERBATIM_API, and set VERBATIM_ASK_MEMBERS=false.';

/** For a result that too few orderers confirm. */
export function unconfirmedFailure(why: string): Failure {
  const naming = process.env['VERBATIM_API'] ? 'Name all orderers in VERBATIM_API. ' : '';
  return new Failure(
    'unreachable',
    `The chain may be outdated or abandoned: ${why}. ${naming}\`verbatim status\` says which are down. ${survivorAdvice}`,
  );
}

/** How to start orderers that do not respond. */
function startAdvice(): string {
  const home = networkHome();
  if (findPass()) return 'If orderers have moved or have new keys, ask your member for a new pass.';
  if (isMemberHome(home)) return '`verbatim consortium join` starts the orderer of this server.';
  const isInstalled = !existsSync(networkFile(home)) && !process.env['VERBATIM_API'];
  const installed = isInstalled ? describeInstalled(home) : undefined;
  if (installed !== undefined) return installed;
  return readNetwork()?.hosts === undefined
    ? '`verbatim network up` starts the orderers that are not running.'
    : '`verbatim network status` says what to do.';
}

/** Undefined also if network.json is damaged, because a command with a URL works without that file. */
function readNetwork(): Network | undefined {
  return attempt(() => findNetwork());
}

/** The reason why `fetch` failed is in the cause of its error. */
function reasonOf(error: unknown): string {
  const { cause, message } = error as Error;
  return errorCode(cause) ?? (cause instanceof Error ? cause.message : message);
}
