/** The requests of the participation API about channels: list, join, update, remove, fetch a block. */
import type { IncomingMessage } from 'node:http';
import type { WarningJson } from '../../api/formats/json-types.ts';
import { ParticipationError } from '../../api/port.ts';
import { attempt, succeeds } from '../../base/attempt.ts';
import { hashData, parseBlock } from '../../ledger/block.ts';
import { fastestCrypto as crypto } from '../../ledger/crypto/sodium.ts';
import { headerTypes } from '../../ledger/envelope.ts';
import { fabricConfigOfBlock } from '../../ledger/fabric/config.ts';
import { channelNameError } from '../../ledger/fabric/config-map.ts';
import {
  openConfigUpdate,
  openEnvelope,
  parseConfigUpdate,
} from '../../ledger/fabric/envelopes.ts';
import { Message } from '../../ledger/fabric/message.ts';
import { equalBytes } from '../../ledger/protobuf.ts';
import { proto } from '../../ledger/protobuf-fields.ts';
import { type Channel, isRaft, type Registrar } from '../channels/channel.ts';
import { readBody } from '../operations/request-body.ts';
import { type Answer, ApiError, answerWith, type Methods } from './answers.ts';
import { checkBlockId, findBlock } from './block-lookup.ts';
import { readForm } from './multipart.ts';

export type ParticipationContext = {
  readonly registrar: Registrar;
  /** Submits an envelope of type CONFIG_UPDATE. Returns the reason if it is refused. */
  readonly updateConfig: (channel: Channel, envelope: Uint8Array) => Promise<string | undefined>;
  /** Those of the whole orderer, such as of certificates that expire. */
  readonly readWarnings: () => readonly WarningJson[];
  /** Of a request. */
  readonly bodyBytesMax: number;
};

const urlOf = (name: string): string => `/participation/v1/channels/${name}`;
const followerText = 'channel is not ready, he is a follower';

/** Fabric's texts for errors of the registrar. Others have a text of their own. */
const texts: Readonly<Partial<Record<ParticipationError['kind'], string>>> = {
  exists: 'channel already exists',
  missing: 'channel does not exist',
  'pending-removal': 'channel pending removal',
};

/** The list of all channels. */
export const listMethods = (context: ParticipationContext): Methods => ({
  GET() {
    const channels = context.registrar.channels.map(({ name }) => ({ name, url: urlOf(name) }));
    return answerWith({ systemChannel: null, channels: channels.length === 0 ? null : channels });
  },
  POST: (request) => joinChannel(context, request),
  PUT: (request) => updateChannel(context, request),
});

export const channelMethods = (context: ParticipationContext, name: string): Methods => ({
  GET: () => answerWith(channelInfo(findChannel(context, name))),
  DELETE: () => removeChannel(context, name),
});

async function joinChannel(
  context: ParticipationContext,
  request: IncomingMessage,
): Promise<Answer> {
  const block = await readUpload(request, 'config-block', context.bodyBytesMax);
  checkJoinBlock(block);
  try {
    return created(await context.registrar.join(block));
  } catch (error) {
    throw toApiError('join', error, { exists: 405, 'pending-removal': 409, failed: 500 });
  }
}

async function updateChannel(
  context: ParticipationContext,
  request: IncomingMessage,
): Promise<Answer> {
  const envelope = await readUpload(request, 'config-update-envelope', context.bodyBytesMax);
  const name = readUpdateChannel(envelope);
  const channel = context.registrar.find(name);
  if (channel === undefined) throw new ApiError(405, `cannot update: ${texts.missing}`);
  if (channel.relation === 'follower') throw new ApiError(403, `cannot update: ${followerText}`);
  const why = await context.updateConfig(channel, envelope);
  if (why !== undefined)
    throw new ApiError(400, `cannot update: failed update config of channel ${name}: ${why}`);
  return created(channel);
}

async function removeChannel(context: ParticipationContext, name: string): Promise<Answer> {
  checkName(name);
  try {
    await context.registrar.remove(name);
    return { status: 204 };
  } catch (error) {
    throw toApiError('remove', error, { missing: 404, 'pending-removal': 409 });
  }
}

export async function fetchBlock(
  context: ParticipationContext,
  name: string,
  id: string,
): Promise<Answer> {
  checkName(name);
  checkBlockId(id);
  const channel = findChannel(context, name);
  // Fabric's BFT orderers become followers only when they start again.
  const isServed =
    channel.relation === 'consenter' || (channel.consenters.isEvicted && !isRaft(channel));
  if (!isServed) throw new ApiError(404, followerText);
  return answerWith(await findBlock(channel, id));
}

export function findChannel({ registrar }: ParticipationContext, name: string): Channel {
  checkName(name);
  const channel = registrar.find(name);
  if (channel === undefined) throw new ApiError(404, 'channel does not exist');
  return channel;
}

function checkName(name: string): void {
  const error = channelNameError(name);
  if (error !== undefined) throw new ApiError(400, `invalid channel ID: ${error}`);
}

function channelInfo({ name, relation, status, height }: Channel) {
  return { name, url: urlOf(name), consensusRelation: relation, status, height };
}

function created(channel: Channel): Answer {
  const headers = { Location: urlOf(channel.name) };
  return { status: 201, headers, body: channelInfo(channel) };
}

/** The file with this name, which is the only part of the form. */
export async function readUpload(
  request: IncomingMessage,
  name: string,
  bytesMax: number,
): Promise<Uint8Array> {
  const parts = await readBody(request, bytesMax)
    .then((body) => readForm(request.headers['content-type'] ?? '', body))
    .catch((error: Error) => {
      throw new ApiError(400, `cannot read form from request body: ${error.message}`);
    });
  const file = parts.find((part) => part.isFile && part.name === name);
  if (file === undefined) throw new ApiError(400, `form does not contains part key: ${name}`);
  if (parts.length > 1) throw new ApiError(400, 'form contains too many parts');
  return Uint8Array.from(file.data);
}

/** Kinds without a status get 400. An unexpected error is returned as it is. */
function toApiError(
  action: 'join' | 'remove',
  error: unknown,
  statuses: Readonly<Partial<Record<ParticipationError['kind'], number>>>,
): unknown {
  if (!(error instanceof ParticipationError)) return error;
  const { kind, message } = error;
  const allow = kind === 'exists' ? ['GET', 'DELETE'] : [];
  return new ApiError(statuses[kind] ?? 400, `cannot ${action}: ${texts[kind] ?? message}`, allow);
}

/**
 * Throws an ApiError with Fabric's text unless this orderer can join a channel with the block.
 * Signatures are not verified: the administrator chooses the block to trust.
 */
function checkJoinBlock(bytes: Uint8Array): void {
  const { dataHash, envelopes, metadata } = rejectAs(
    'cannot unmarshal file part config-block into a block',
    () => {
      const block = new Message(bytes);
      return {
        dataHash: new Message(block.bytes(proto.Block.header)).bytes(proto.BlockHeader.dataHash),
        envelopes: new Message(block.bytes(proto.Block.data)).repeated(proto.BlockData.data),
        metadata: new Message(block.bytes(proto.Block.metadata)).repeated(
          proto.BlockMetadata.metadata,
        ),
      };
    },
  );
  rejectAs('invalid join block', () => {
    const [envelope] = envelopes;
    const isConfig = envelope && succeeds(() => openEnvelope(envelope, headerTypes.config));
    if (!isConfig || envelopes.length > 1) throw new Error('block is not a config block');
    if (metadata.length === 0) throw new Error('invalid block: does not have metadata');
    if (!equalBytes(hashData(crypto.sha256, envelopes), dataHash))
      throw new Error('invalid block: Header.DataHash is different from Hash(block.Data)');
    if (parseBlock(bytes) === undefined)
      throw new Error('invalid block: encoding differs from that of Fabric’s orderers');
    fabricConfigOfBlock(crypto, bytes);
  });
}

/** The channel that a config update names. Throws an ApiError if the envelope contains none. */
function readUpdateChannel(bytes: Uint8Array): string {
  const envelope = rejectAs(
    'cannot unmarshal file part config-update-envelope into an envelope',
    () => new Message(bytes),
  );
  return rejectAs('invalid config update envelope', () => {
    const header = attempt(() => {
      const payload = new Message(envelope.bytes(proto.Envelope.payload));
      return new Message(payload.bytes(proto.Payload.header));
    });
    if (header === undefined) throw new Error('bad payload');
    if (!header.has(proto.Header.channelHeader)) throw new Error('bad header');
    const fields = attempt(() => {
      const channelHeader = new Message(header.bytes(proto.Header.channelHeader));
      return {
        type: channelHeader.int32(proto.ChannelHeader.type),
        channel: channelHeader.text(proto.ChannelHeader.channelId),
      };
    });
    if (fields === undefined) throw new Error('could not unmarshall channel header');
    if (fields.type !== headerTypes.configUpdate) throw new Error('bad type');
    if (fields.channel === '') throw new Error('empty channel id');
    return parseConfigUpdate(openConfigUpdate(bytes).update).channel;
  });
}

/** Runs `action`. An error becomes an answer with the status 400, with `context` before its message. */
function rejectAs<Result>(context: string, action: () => Result): Result {
  try {
    return action();
  } catch (error) {
    throw new ApiError(400, `${context}: ${(error as Error).message}`);
  }
}
