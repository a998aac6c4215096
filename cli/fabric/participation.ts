/** A client of the participation API: finds and joins channels as `osnadmin` does, and restarts them. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type {
  BlockVerdictJson,
  RestartAnswerJson,
  ScrubStepJson,
  VotedBlocksJson,
  WarningJson,
} from '../../api/formats/json-types.ts';
import type { Check } from '../../api/port.ts';
import { attempt } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { formatAddress } from '../../base/text.ts';
import { responseMsMax } from '../../client/light/scheduler.ts';
import { restoreCertificate } from '../../fabric/channels/peer-signature.ts';
import type { RestartState } from '../../fabric/channels/restart-steps.ts';
import type { ScrubStart } from '../../fabric/participation/scrub-requests.ts';
import { type CounterEntry, formatCounter } from '../../ledger/counters.ts';
import { encodeList } from '../../ledger/envelope.ts';
import { channelNameError } from '../../ledger/fabric/config-map.ts';
import { readPemFile } from '../../orderer/files/text-file.ts';
import type { CounterSource } from '../channel/counters.ts';
import { parseAddress } from '../machine/addresses.ts';
import { errorCode } from '../terminal/file-errors.ts';

/** Joining a channel creates its ledger. */
const requestTimeoutMs = 30_000;
/** An upload prolongs the time for its request at this rate. */
const uploadBytesPerMs = 100;
/** Fabric's limit for a message, and so for a config block. */
const responseBytesMax = 100 << 20;

/** The state of one channel, as an orderer reports it. */
type ChannelInfo = {
  readonly name: string;
  readonly consensusRelation: string;
  readonly status: string;
  readonly height: number;
};

/** The state that only Verbatim's orderers report, beside Fabric's `ChannelInfo`. */
export type ChannelState = RestartState & {
  readonly checks: readonly Check[];
  /** Version 0.4 reports none. */
  readonly warnings?: readonly WarningJson[] | undefined;
};

/** `id`: the number that the orderer has as a consenter of this channel. */
export const counterSourceOf = (
  client: ParticipationClient,
  channel: string,
  id: number,
): CounterSource => ({
  id,
  address: client.address,
  fetchCounter: async () => (await client.state(channel))?.counter,
});

/** The files of `osnadmin`'s options `--ca-file`, `--client-cert` and `--client-key`. */
export type AdminTls = { readonly ca: Buffer; readonly cert: Buffer; readonly key: Buffer };

type Response = { readonly status: number; readonly body: Buffer };
/** The only file of a form. */
type Upload = { readonly name: string; readonly file: Uint8Array };
/** The API takes only forms. */
const noFile: Upload = { name: 'none', file: new Uint8Array(0) };

/** `folder`: the TLS folder of an administrator, as Fabric's `cryptogen` makes it. */
export function readAdminTls(folder: string): AdminTls {
  const read = (name: string) => readFileSync(join(folder, name));
  return { cert: read('client.crt'), key: read('client.key'), ca: read('ca.crt') };
}

type AdminTlsFlags = Partial<Record<'caFile' | 'clientCert' | 'clientKey', string | undefined>>;

/** Clients for the admin ports that an operator has named, with the options of `osnadmin`. */
export function connectToAdminPorts(
  addresses: readonly string[],
  { caFile, clientCert, clientKey }: AdminTlsFlags,
) {
  const files = [caFile, clientCert, clientKey].flatMap((file) =>
    file ? Buffer.from(readPemFile(file)) : [],
  );
  const [ca, cert, key] = files;
  const tls = ca && cert && key && { ca, cert, key };
  if (!tls && files.length > 0)
    throw new Failure('usage', 'Use --ca-file, --client-cert and --client-key together.');
  const unique = new Set(addresses.map(parseAddress).map(formatAddress));
  return { orderers: [...unique].map((address) => new ParticipationClient(address, tls)), tls };
}

/** The participation API of one orderer. */
export class ParticipationClient {
  /** Host and port. */
  readonly address: string;
  readonly #tls: AdminTls | undefined;

  /** `tls`: undefined if the port has no TLS. */
  constructor(address: string, tls: AdminTls | undefined) {
    this.address = address;
    this.#tls = tls;
  }

  /** The names of the channels that the orderer has joined. */
  async list(): Promise<string[]> {
    const { channels } = this.#parse<{ channels: { name: string }[] | null }>(
      await this.#getSmall(''),
    );
    // A name goes into paths, also at other orderers.
    return [...new Set(channels?.map(({ name }) => name))].filter(
      (name) => channelNameError(name) === undefined,
    );
  }

  /** Undefined if the orderer has not joined the channel. */
  async find(channel: string): Promise<ChannelInfo | undefined> {
    return this.#parseIfFound(await this.#getSmall(`/${channel}`));
  }

  async join(configBlock: Uint8Array): Promise<ChannelInfo> {
    return this.#parse(await this.#send('POST', '', { name: 'config-block', file: configBlock }));
  }

  /** The block with the config in force. */
  async configBlock(channel: string): Promise<Uint8Array> {
    return this.#bodyOf(await this.#send('GET', `/${channel}/blocks/config`));
  }

  /** Undefined if the orderer has not joined the channel, or its version does not report this. */
  async state(channel: string): Promise<ChannelState | undefined> {
    return this.#parseIfFound(await this.#getSmall(`/${channel}/restart`));
  }

  /** Returns the restart block with this orderer's signature added. Empty: a new one, with these counters. Version 0.4 ignores `signs`. */
  async signRestart(
    channel: string,
    block: Uint8Array,
    counters: readonly CounterEntry[] = [],
    signs = true,
  ): Promise<Uint8Array> {
    const query = counters.length > 0 ? `&counters=${counters.map(formatCounter).join(',')}` : '';
    const upload = { name: 'block', file: block };
    return this.#bodyOf(
      await this.#send('POST', `/${channel}/restart?sign=${signs}${query}`, upload),
    );
  }

  /** As the orderer has stored it. */
  async block(channel: string, number: number): Promise<Uint8Array> {
    return restoreCertificate(
      this.#bodyOf(await this.#send('GET', `/${channel}/blocks/${number}`)),
    );
  }

  /** Undefined if the orderer has not joined the channel, or has version 0.4 or earlier. */
  async takeRestartStep(channel: string, file: Uint8Array): Promise<RestartAnswerJson | undefined> {
    return this.#parseIfFound(
      await this.#send('POST', `/${channel}/restart/steps`, { name: 'step', file }),
    );
  }

  /** The blocks that follow from the orderer's journal, and that its ledger lacks. */
  async votedBlocks(channel: string): Promise<VotedBlocksJson> {
    return this.#parse(await this.#send('GET', `/${channel}/restart/blocks`));
  }

  /** With `signs`, the orderer signs the blocks if it accepts all, and votes no more in this epoch. */
  async checkVotedBlocks(
    channel: string,
    blocks: readonly Uint8Array[],
    signs: boolean,
  ): Promise<BlockVerdictJson> {
    const upload = { name: 'blocks', file: encodeList(blocks) };
    return this.#parse(
      await this.#send('POST', `/${channel}/restart/blocks?sign=${signs}`, upload),
    );
  }

  /** Resolves when the orderer has verified these certified blocks, and has them on disk. */
  async append(channel: string, blocks: readonly Uint8Array[]): Promise<void> {
    const upload = { name: 'blocks', file: encodeList(blocks) };
    this.#bodyOf(await this.#send('PUT', `/${channel}/restart`, upload));
  }

  /** Checks the keys and settings of the orderer, and lists all its channels, also the failed ones. */
  async beginScrub(): Promise<ScrubStart> {
    const response = await this.#send('POST', '/_scrub', noFile);
    if (response.status === 404 || response.status === 405)
      throw new Failure('rejected', 'its version cannot check its files while it runs');
    const start = this.#parse<ScrubStart>(response);
    if (start.channels.every((name) => channelNameError(name) === undefined)) return start;
    throw new Failure('rejected', `${this.address} lists an invalid name of a channel`);
  }

  async scrub(channel: string, step: number): Promise<ScrubStepJson> {
    return this.#parse(await this.#send('POST', `/${channel}/scrub?step=${step}`, noFile));
  }

  #parseIfFound<Json>(response: Response): Json | undefined {
    return response.status === 404 ? undefined : this.#parse(response);
  }

  #parse<Json>(response: Response): Json {
    const text = this.#bodyOf(response).toString();
    try {
      return JSON.parse(text);
    } catch {
      throw new Failure('rejected', `${this.address} answered: ${text.slice(0, 200)}`);
    }
  }

  /** Throws a Failure with the orderer's reason unless the request succeeded. */
  #bodyOf({ status, body }: Response): Buffer {
    if (status === 200 || status === 201) return body;
    const json = attempt(() => JSON.parse(body.toString()));
    const reason = json ? json.error : body.toString('utf8', 0, 200);
    throw new Failure('rejected', `${this.address} answered: ${reason || `HTTP status ${status}`}`);
  }

  #getSmall(path: string): Promise<Response> {
    return this.#send('GET', path, undefined, requestTimeoutMs);
  }

  /** `timeoutMs` is for the whole request. Commands wait for all orderers, and a liar could send its answer without end. */
  async #send(
    method: string,
    path: string,
    upload?: Upload,
    timeoutMs = responseMsMax + Math.ceil((upload?.file.length ?? 0) / uploadBytesPerMs),
  ): Promise<Response> {
    // Loaded only here: it takes a tenth of a second.
    const { Client, FormData } = await import('undici');
    const form = new FormData();
    if (upload) form.append(upload.name, new Blob([Uint8Array.from(upload.file)]), upload.name);
    const client = new Client(`${this.#tls ? 'https' : 'http'}://${this.address}`, {
      connect: { ...this.#tls, timeout: requestTimeoutMs },
      headersTimeout: requestTimeoutMs,
      bodyTimeout: requestTimeoutMs,
      maxResponseSize: responseBytesMax,
    });
    try {
      const { statusCode, body } = await client.request({
        method,
        path: `/participation/v1/channels${path}`,
        signal: AbortSignal.timeout(timeoutMs),
        body: upload ? form : null,
      });
      return { status: statusCode, body: Buffer.from(await body.arrayBuffer()) };
    } catch (error) {
      const reason =
        errorCode(error) === 'ECONNREFUSED' ? 'nothing listens there' : (error as Error).message;
      const message = `The orderer at ${this.address} does not answer: ${reason}.`;
      throw Object.assign(new Failure('unreachable', message), { cause: error });
    } finally {
      await client.destroy();
    }
  }
}
