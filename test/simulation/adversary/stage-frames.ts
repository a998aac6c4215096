/**
 * The fields of batches, and of the frames that the stages send (`orderer/encoding/frame-kinds.ts`). A test
 * fails if a kind is missing here. A frame of plain fields takes one line.
 */
import type { Signer } from '../../../ledger/crypto-interface.ts';
import {
  readSignatureFrame,
  type SignatureFrame,
  signatureFrame,
} from '../../../orderer/blocks/signature-frames.ts';
import {
  decodeBlocksResponse,
  encodeBlocksResponse,
} from '../../../orderer/catch-up/peer-source.ts';
import type { Reference } from '../../../orderer/consensus/types.ts';
import { ByteReader, ByteWriter, readU32 } from '../../../orderer/encoding/bytes.ts';
import { frameKinds, logFrameKind } from '../../../orderer/encoding/frame-kinds.ts';
import {
  type Batch,
  encodeBatchId,
  envelopesOffset,
  readBatch,
} from '../../../orderer/payload/batch.ts';
import {
  decodeSummaryMessage,
  encodeSummaryMessage,
} from '../../../orderer/pruning/summary-signing.ts';
import { decodeMessage, encodeMessage, type Message } from '../../../proofs/log/messages.ts';
import { sealBatch } from '../../support/seal-batch.ts';
import type { AttackSetup } from '../byzantine/interceptor.ts';
import type { Fields } from './fields.ts';

type FrameCodec = {
  decode(bytes: Uint8Array, setup: AttackSetup): Fields | undefined;
  encode(fields: Fields, setup: AttackSetup): Uint8Array;
};

/** The digest and the sizes in `reference` follow from the other fields. */
export type BatchFields = {
  readonly reference: Reference;
  readonly configSequence: number;
  readonly envelopes: readonly Uint8Array[];
  readonly signature: Uint8Array;
};

const trailerBytes = 80;

export const batchCodec = {
  decode(bytes: Uint8Array, { bulk, context, settings }: AttackSetup): BatchFields | undefined {
    const batch = readBatch(bulk, context.epoch, bytes, { ...settings, n: context.n });
    if (batch === undefined) return undefined;
    const { reference, configSequence, split } = batch;
    const trailerAt = split - trailerBytes;
    let end = split;
    const envelopes = Array.from({ length: reference.count }, (_, i) => {
      const start = end;
      end += readU32(bytes, envelopesOffset(i) - trailerBytes);
      return bytes.subarray(start, end);
    });
    const signature = bytes.subarray(trailerAt + 2, trailerAt + 2 + bytes[trailerAt]!);
    return { reference, configSequence, envelopes, signature };
  },

  seal(
    { reference, configSequence, envelopes, signature }: BatchFields,
    setup: AttackSetup,
  ): Batch {
    const unsealed = {
      count: envelopes.length,
      lengths: Uint32Array.from(envelopes, ({ length }) => length),
      envelopes: Buffer.concat(envelopes),
      envelopeIds: new Uint8Array(0),
    };
    const header = { ...reference, configSequence };
    const allocate = (bytes: number): Uint8Array => new Uint8Array(bytes);
    const shortened = () => signature.subarray(0, trailerBytes - 2);
    return sealBatch(setup.bulk, setup.context.epoch, header, unsealed, allocate, shortened);
  },

  sign(fields: BatchFields, setup: AttackSetup, signer: Signer): BatchFields {
    const { reference } = batchCodec.seal(fields, setup);
    return { ...fields, signature: signer.sign(encodeBatchId(setup.context.epoch, reference)) };
  },
};

/** `bytes` follow their length, and `rest` ends the frame. */
type FieldType = 'u8' | 'u32' | 'u64' | 'digest' | 'bytes' | 'rest';

/** The codec of a frame that has these fields, in this order. */
function layout(types: Readonly<Record<string, FieldType>>): FrameCodec {
  return {
    decode(bytes) {
      const reader = new ByteReader(bytes);
      const fields: Fields = {};
      let restBytes = bytes.length;
      for (const [name, type] of Object.entries(types)) {
        if (type === 'bytes') fields[name] = reader.lengthPrefixed(bytes.length);
        else if (type === 'rest') fields[name] = reader.raw(Math.max(0, restBytes));
        else {
          fields[name] = reader[type]();
          restBytes -= { u8: 1, u32: 4, u64: 8, digest: 32 }[type];
        }
      }
      return reader.isComplete() ? fields : undefined;
    },
    encode(fields) {
      const writer = new ByteWriter();
      for (const [name, type] of Object.entries(types)) {
        const value = fields[name] as never;
        if (type === 'bytes') writer.lengthPrefixed(value);
        else writer[type === 'rest' ? 'raw' : type](value);
      }
      return writer.finish();
    },
  };
}

const kinds = { ...frameKinds, log: logFrameKind };

const codecs: Partial<Record<keyof typeof kinds, FrameCodec>> = {
  log: { decode: decodeMessage, encode: (fields) => encodeMessage(fields as Message) },
  blockSignature: {
    decode: (bytes) => readSignatureFrame(bytes, bytes.length),
    encode(fields) {
      const frame = fields as SignatureFrame;
      return signatureFrame(frame, frame, frame.isRequest);
    },
  },
  payloadRequest: layout({ digest: 'digest' }),
  payloadResponse: {
    decode: batchCodec.decode,
    encode: (fields, setup) => batchCodec.seal(fields as BatchFields, setup).bytes,
  },
  blocksRequest: layout({ from: 'u64', to: 'u64' }),
  blocksResponse: {
    decode: decodeBlocksResponse,
    encode: ({ from, blocks }) => encodeBlocksResponse(from as number, blocks as Uint8Array[]),
  },
  stateRequest: layout({ sequence: 'u64' }),
  stateResponse: layout({ sequence: 'u64', channelState: 'rest' }),
  statement: layout({ signer: 'u32', signed: 'bytes', signature: 'bytes' }),
  signatureDemand: layout({ demand: 'u8' }),
  summary: {
    decode(bytes) {
      const message = decodeSummaryMessage(bytes);
      if (message?.kind !== 'certificate') return message;
      return {
        ...message,
        signatures: [...message.signatures].map(([signer, bytes]) => ({ signer, bytes })),
      };
    },
    encode({ signatures = [], ...fields }) {
      const entries = (signatures as { signer: number; bytes: Uint8Array }[]).map(
        ({ signer, bytes }) => [signer, bytes] as const,
      );
      return encodeSummaryMessage({ ...fields, signatures: new Map(entries) } as never);
    },
  },
  echo: layout({ direction: 'u8', number: 'u8' }),
  readIndexRequest: layout({ round: 'u64' }),
  readIndexResponse: layout({ round: 'u64', sequence: 'u64' }),
};

/** By the name of the frame. */
export const stageFrames: Readonly<Record<string, FrameCodec & { readonly kind: number }>> =
  Object.fromEntries(
    Object.entries(codecs).map(([name, codec]) => [
      name,
      { ...codec, kind: kinds[name as keyof typeof kinds] },
    ]),
  );
