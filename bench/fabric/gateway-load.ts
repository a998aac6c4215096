/**
 * The load of a peer's Gateway. As `submitTransaction` of Fabric's client libraries does, a client has its
 * transaction endorsed, submits it, and waits until the peer has committed it. Then it begins the next one.
 */
import { randomBytes } from 'node:crypto';
import { toHex } from '../../base/text.ts';
import { loadAdministrator } from '../../cli/fabric/change-consenters.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import {
  encodeEnvelope,
  encodePayload,
  headerTypes,
  serializedIdentity,
} from '../../ledger/envelope.ts';
import {
  bytesField,
  concat,
  getBytes,
  getUint,
  messageField,
  textField,
} from '../../ledger/protobuf.ts';
import { proto } from '../../ledger/protobuf-fields.ts';
import { encodeMessage as encodeProtobuf } from '../../ledger/protobuf-messages.ts';
import { encodeMessage, GrpcConnection } from '../harness/grpc-connection.ts';
import type { Load, Results } from '../harness/load.ts';

/**
 * The numbers of protobuf fields that only a peer's clients use. The three requests of the Gateway have the same
 * layout, in which `content` is the proposal, the transaction, or the identity of the client.
 */
const peerProto = {
  ChannelHeader: { extension: 7 },
  ChaincodeHeaderExtension: { chaincodeId: 2 },
  Request: { transactionId: 1, channelId: 2, content: 3 },
  EndorseResponse: { preparedTransaction: 1 },
  CommitStatusResponse: { result: 1, blockNumber: 2 },
};

type GatewayPlan = {
  readonly port: number;
  readonly tlsRoot: Uint8Array;
  readonly channel: string;
  readonly chaincode: string;
  /** The client's organisation, and its MSP folder. */
  readonly mspId: string;
  readonly folder: string;
  /**
   * For Fabric's BFT orderers. They refuse a transaction that they have ordered before it arrives, and if two
   * do, Submit fails although the transaction is committed. Only its status counts then.
   */
  readonly ignoresSubmitErrors?: boolean;
};

const value = randomBytes(100);
/** The peer does not answer for a transaction that the orderers have lost. */
const commitTimeoutMs = 60_000;

export const planGatewayLoad = (plan: GatewayPlan) => ({ module: import.meta.url, plans: [plan] });

/** Returns a function that runs one transaction, and resolves to the number of its block. */
function createClient(plan: GatewayPlan, connection: GrpcConnection): () => Promise<number> {
  const { channel, chaincode, mspId, folder } = plan;
  const { certificate, signer } = loadAdministrator(mspId, folder);
  const creator = serializedIdentity(mspId, certificate);
  const { Request, EndorseResponse, CommitStatusResponse } = peerProto;
  /** A SignedProposal and a SignedCommitStatusRequest have the fields of an envelope. */
  const sign = (message: Uint8Array) => encodeEnvelope(message, signer.sign(message));
  const call = (method: string, request: Uint8Array) =>
    new Promise<Uint8Array>((resolve, reject) => {
      let response: Uint8Array;
      const onEnd = (reason: string, status?: number) =>
        status === 0 ? resolve(response) : reject(new Error(reason));
      connection
        .call(`/gateway.Gateway/${method}`, (message) => (response = message), onEnd)
        .end(encodeMessage(request));
    });

  return async () => {
    const nonce = randomBytes(24);
    const txId = toHex(nodeCrypto.sha256(nonce, creator));
    const requestWith = (content: Uint8Array) =>
      concat([
        textField(Request.transactionId, txId),
        textField(Request.channelId, channel),
        bytesField(Request.content, content),
      ]);

    const proposal = sign(encodeProposal({ channel, txId, creator, nonce }, chaincode));
    const endorsed = await call('Endorse', requestWith(proposal));

    const envelope = getBytes(endorsed, EndorseResponse.preparedTransaction);
    const transaction = sign(getBytes(envelope, proto.Envelope.payload));
    await call('Submit', requestWith(transaction)).catch((error) => {
      if (!plan.ignoresSubmitErrors) throw error;
    });

    const status = await call('CommitStatus', sign(requestWith(creator)));
    const code = getUint(status, CommitStatusResponse.result);
    if (code !== 0) throw new Error(`the peer marked a transaction as invalid, with code ${code}`);
    return getUint(status, CommitStatusResponse.blockNumber);
  };
}

/** A Proposal has the fields of a Payload. It writes a value under the ID of its transaction. */
function encodeProposal(
  headers: { channel: string; txId: string; creator: Uint8Array; nonce: Uint8Array },
  chaincode: string,
): Uint8Array {
  const chaincodeId = encodeProtobuf('ChaincodeID', { name: chaincode });
  const chaincodeSpec = { chaincodeId, input: { args: [Buffer.from(headers.txId), value] } };
  const data = encodeProtobuf('ChaincodeProposalPayload', { input: { chaincodeSpec } });
  const type = headerTypes.endorserTransaction;
  const plain = encodePayload({ ...headers, type, timestampMs: Date.now(), data });
  // Only a proposal has this extension of the channel header, so `encodePayload` does not write it.
  const extension = messageField(peerProto.ChaincodeHeaderExtension.chaincodeId, chaincodeId);
  const header = getBytes(plain, proto.Payload.header);
  const extended = [
    messageField(
      proto.Header.channelHeader,
      getBytes(header, proto.Header.channelHeader),
      bytesField(peerProto.ChannelHeader.extension, extension),
    ),
    bytesField(proto.Header.signatureHeader, getBytes(header, proto.Header.signatureHeader)),
  ];
  return concat([
    messageField(proto.Payload.header, ...extended),
    bytesField(proto.Payload.data, data),
  ]);
}

export function openLoad(plan: GatewayPlan, results: Results): Load {
  const runTransaction = createClient(plan, new GrpcConnection(plan.port, plan.tlsRoot));
  let clients: Promise<void>[] = [];
  let isStopping = true;
  let newestBlock = 0;
  /** The transactions of a block count together, at the first answer from the next one. */
  let uncounted = 0;
  let onNewBlock = (): void => {};

  const runClient = async (): Promise<void> => {
    while (!isStopping) {
      const startMs = performance.now();
      const timeout = setTimeout(() => {
        throw new Error(`a transaction was not committed in ${commitTimeoutMs / 1000} s`);
      }, commitTimeoutMs);
      const block = await runTransaction().finally(() => clearTimeout(timeout));
      results.latencies.record(performance.now() - startMs);
      if (block > newestBlock) {
        results.transactions += uncounted;
        [newestBlock, uncounted] = [block, 0];
        onNewBlock();
      }
      uncounted++;
    }
  };

  return {
    start(turn: { readonly clients: number }) {
      isStopping = false;
      clients = Array.from({ length: turn.clients }, runClient);
    },
    // Blocks can be seconds apart, so a measurement begins and ends with the first answer from one.
    async settle() {
      if (!isStopping) await new Promise<void>((resolve) => (onNewBlock = resolve));
    },
    async stop() {
      isStopping = true;
      await Promise.all(clients);
      results.transactions += uncounted;
      uncounted = 0;
    },
  };
}
