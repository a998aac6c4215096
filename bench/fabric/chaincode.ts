/**
 * The chaincode of the benchmark, as a service to which a peer connects. Each transaction writes its
 * second argument under the key of its first, and reads nothing, so that no two transactions conflict.
 *
 * node chaincode.js <port> <package ID>
 */
import { promisify } from 'node:util';
import { Server, ServerCredentials, type ServerDuplexStream } from '@grpc/grpc-js';
import { bytesField, concat, getBytes, getUint, uintField } from '../../ledger/protobuf.ts';
import { encodeMessage, readMessage } from '../../ledger/protobuf-messages.ts';

/** protos.ChaincodeMessage.Type */
const messageTypes = {
  register: 1,
  transaction: 5,
  completed: 6,
  error: 7,
  putState: 9,
  response: 13,
} as const;

/** The numbers of protobuf fields that only chaincodes use. */
const ChaincodeMessage = { type: 1, payload: 3, txid: 4, channelId: 7 };
const PutState = { key: 1, value: 2 };

/** The next step of the transaction that this message of the peer belongs to. Undefined for other messages. */
function answer(message: Uint8Array): Uint8Array | undefined {
  const payload = getBytes(message, ChaincodeMessage.payload);
  const reply = (type: number, ...fields: readonly Uint8Array[]) =>
    concat([
      uintField(ChaincodeMessage.type, type),
      bytesField(ChaincodeMessage.payload, concat(fields)),
      bytesField(ChaincodeMessage.txid, getBytes(message, ChaincodeMessage.txid)),
      bytesField(ChaincodeMessage.channelId, getBytes(message, ChaincodeMessage.channelId)),
    ]);
  switch (getUint(message, ChaincodeMessage.type)) {
    case messageTypes.transaction: {
      const [key, value] = readMessage('ChaincodeInput', payload).args;
      if (key === undefined || value === undefined)
        return reply(messageTypes.error, Buffer.from('the chaincode needs a key and a value'));
      const fields = [bytesField(PutState.key, key), bytesField(PutState.value, value)];
      return reply(messageTypes.putState, ...fields);
    }
    case messageTypes.response:
      return reply(messageTypes.completed, encodeMessage('Response', { status: 200 }));
    case messageTypes.error:
      return reply(messageTypes.error, payload);
    default:
      return undefined;
  }
}

/** Listens on loopback, without TLS. `packageId` is the one under which the peer has installed the chaincode. */
export async function serveChaincode(port: number, packageId: string) {
  const registration = concat([
    uintField(ChaincodeMessage.type, messageTypes.register),
    bytesField(ChaincodeMessage.payload, encodeMessage('ChaincodeID', { name: packageId })),
  ]);
  const connect = (stream: ServerDuplexStream<Uint8Array, Uint8Array>): void => {
    stream.write(registration);
    stream.on('data', (message: Uint8Array) => {
      const reply = answer(message);
      if (reply !== undefined) stream.write(reply);
    });
  };
  const server = new Server();
  const [encode, decode] = [(bytes: Uint8Array) => Buffer.from(bytes), (bytes: Buffer) => bytes];
  server.register('/protos.Chaincode/Connect', connect, encode, decode, 'bidi');
  const bind = promisify(server.bindAsync.bind(server));
  return { server, port: await bind(`127.0.0.1:${port}`, ServerCredentials.createInsecure()) };
}

const [port, packageId] = process.argv.slice(2);
if (port && packageId) await serveChaincode(Number(port), packageId);
