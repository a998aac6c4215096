/**
 * The parts of `verbatim bench peer` that need none of Fabric's programs. The messages are read and
 * written with Fabric's own definitions.
 */
import { execFileSync } from 'node:child_process';
import { on } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import * as grpc from '@grpc/grpc-js';
import protos from '@hyperledger/fabric-protos';
import t, { type Test } from 'tap';
import { serveChaincode } from '../../bench/fabric/chaincode.ts';
import { openLoad } from '../../bench/fabric/gateway-load.ts';
import { chaincodePortOf, clientIdentity, createNetwork } from '../../bench/fabric/network.ts';
import { writePeerFiles } from '../../bench/fabric/peer.ts';
import { findFabricPrograms } from '../../bench/fabric/through-peer.ts';
import { Results } from '../../bench/harness/load.ts';
import { createdOrganisations, peerEnvironment } from '../../cli/fabric/peer-environment.ts';
import { blockFile } from '../../cli/network/fabric-files.ts';
import { nodeCrypto } from '../../ledger/crypto/node.ts';
import { fabricConfigOfBlock } from '../../ledger/fabric/config.ts';
import { makeTempFolder } from '../support/temp-folder.ts';

const { common, gateway, peer } = protos;

const network = await createNetwork(join(await makeTempFolder(t), 'home'));
const organisation = createdOrganisations(network)[0]!;
const environment = peerEnvironment(network, organisation, 'peer');
const config = fabricConfigOfBlock(nodeCrypto, readFileSync(blockFile(network)));

/** Starts a Gateway that verifies each request, and a load for it. Each transaction gets a block. */
async function startLoad(t: Test, { code = 0, failsSubmit = false, ignoresSubmitErrors = false }) {
  const keys = new Map<string, string>();
  const submitted: string[] = [];
  const verify = (data: Uint8Array, identity: Uint8Array, signature: Uint8Array) => {
    const denial = config.evaluate('/Channel/Writers', [{ data, identity, signature }]);
    if (denial !== undefined) throw new Error('the signature is invalid');
  };
  const creatorOf = (header: InstanceType<typeof common.Header>) =>
    common.SignatureHeader.deserializeBinary(header.getSignatureHeader_asU8()).getCreator_asU8();
  const methods = {
    endorse(request: InstanceType<typeof gateway.EndorseRequest>) {
      const signed = request.getProposedTransaction()!;
      const proposal = peer.Proposal.deserializeBinary(signed.getProposalBytes_asU8());
      const header = common.Header.deserializeBinary(proposal.getHeader_asU8());
      verify(signed.getProposalBytes_asU8(), creatorOf(header), signed.getSignature_asU8());
      const channel = common.ChannelHeader.deserializeBinary(header.getChannelHeader_asU8());
      const extension = peer.ChaincodeHeaderExtension.deserializeBinary(
        channel.getExtension_asU8(),
      );
      const input = peer.ChaincodeProposalPayload.deserializeBinary(proposal.getPayload_asU8());
      const spec = peer.ChaincodeInvocationSpec.deserializeBinary(
        input.getInput_asU8(),
      ).getChaincodeSpec()!;
      const names = [extension, spec].map((each) => each.getChaincodeId()!.getName());
      t.strictSame(
        [...names, channel.getChannelId(), request.getChannelId(), channel.getTxId()],
        ['put', 'put', 'bench', 'bench', request.getTransactionId()],
      );
      keys.set(channel.getTxId(), Buffer.from(spec.getInput()!.getArgsList_asU8()[0]!).toString());
      const [payload, envelope] = [new common.Payload(), new common.Envelope()];
      payload.setHeader(header);
      envelope.setPayload(payload.serializeBinary());
      const response = new gateway.EndorseResponse();
      response.setPreparedTransaction(envelope);
      return response;
    },
    submit(request: InstanceType<typeof gateway.SubmitRequest>) {
      const envelope = request.getPreparedTransaction()!;
      const header = common.Payload.deserializeBinary(envelope.getPayload_asU8()).getHeader()!;
      verify(envelope.getPayload_asU8(), creatorOf(header), envelope.getSignature_asU8());
      submitted.push(request.getTransactionId());
      if (failsSubmit) throw new Error('too few orderers');
      return new gateway.SubmitResponse();
    },
    commitStatus(signed: InstanceType<typeof gateway.SignedCommitStatusRequest>) {
      const request = gateway.CommitStatusRequest.deserializeBinary(signed.getRequest_asU8());
      verify(signed.getRequest_asU8(), request.getIdentity_asU8(), signed.getSignature_asU8());
      const response = new gateway.CommitStatusResponse();
      response.setResult(code as never);
      response.setBlockNumber(1 + submitted.indexOf(request.getTransactionId()));
      return response;
    },
  };
  const server = new grpc.Server();
  const handlers = Object.entries(methods).map(([name, method]) => {
    const handler: grpc.handleUnaryCall<never, unknown> = ({ request }, respond) =>
      void Promise.resolve(request)
        .then(method as (request: never) => unknown)
        .then((response) => respond(null, response), respond);
    return [name, handler];
  });
  server.addService(gateway.GatewayService as never, Object.fromEntries(handlers));
  t.teardown(() => server.forceShutdown());
  const read = (name: string) => readFileSync(environment[`CORE_PEER_TLS_${name}_FILE`]!);
  const pair = { cert_chain: read('CERT'), private_key: read('KEY') };
  const credentials = grpc.ServerCredentials.createSsl(null, [pair]);
  const port = await promisify(server.bindAsync.bind(server))('127.0.0.1:0', credentials);
  const plan = { port, tlsRoot: read('ROOTCERT'), channel: 'bench', chaincode: 'put' };
  const results = new Results();
  const load = openLoad({ ...plan, ...clientIdentity(network), ignoresSubmitErrors }, results);
  /** Each client runs one transaction. */
  const runOnce = async (clients: number) => {
    load.start({ clients });
    await load.stop!();
  };
  return { load, runOnce, results, keys, submitted };
}

t.test('gateway load: signs each step, and counts committed transactions', async (t) => {
  const { load, runOnce, results, keys, submitted } = await startLoad(t, {});
  await runOnce(3);
  t.equal(results.take().transactions, 3);
  t.strictSame(submitted.toSorted(), [...keys.keys()].sort());
  t.equal(new Set(keys.values()).size, 3, 'no two transactions write the same key');
  load.start({ clients: 1 });
  await load.settle!();
  t.equal(results.transactions, 0, 'a block counts when the next one is committed');
  await load.settle!();
  t.equal(results.transactions, 1);
  await load.stop!();
});

t.test('gateway load: an invalid or refused transaction ends the measurement', async (t) => {
  await t.rejects((await startLoad(t, { code: 11 })).runOnce(1), /\b11\b/);
  await t.rejects((await startLoad(t, { failsSubmit: true })).runOnce(1), /Gateway\/Submit/);
  const lenient = await startLoad(t, { failsSubmit: true, ignoresSubmitErrors: true });
  await lenient.runOnce(1);
  t.equal(lenient.results.transactions, 1);
});

t.test('chaincode: registers, and writes the value of each transaction', async (t) => {
  const { server, port } = await serveChaincode(0, 'bench:1234');
  t.teardown(() => server.forceShutdown());
  const client = new peer.ChaincodeClient(`127.0.0.1:${port}`, grpc.credentials.createInsecure(), {
    'grpc.enable_http_proxy': 0,
  });
  t.teardown(() => client.close());
  const stream = client.connect();
  const messages = on(stream, 'data');
  const { Type } = peer.ChaincodeMessage;
  const send = (type: number, payload: Uint8Array = new Uint8Array(0)) => {
    const message = new peer.ChaincodeMessage();
    message.setType(type as never);
    message.setPayload(payload);
    message.setTxid('tx');
    message.setChannelId('bench');
    stream.write(message);
  };
  const receive = async (type: number, ids = ['tx', 'bench']): Promise<Uint8Array> => {
    const [message] = (await messages.next()).value!;
    t.strictSame([message.getType(), message.getTxid(), message.getChannelId()], [type, ...ids]);
    return message.getPayload_asU8();
  };
  const id = peer.ChaincodeID.deserializeBinary(await receive(Type.REGISTER, ['', '']));
  t.equal(id.getName(), 'bench:1234');
  send(Type.REGISTERED);
  send(Type.READY);
  const input = new peer.ChaincodeInput();
  input.setArgsList([Buffer.from('key'), Uint8Array.of(7)]);
  send(Type.TRANSACTION, input.serializeBinary());
  const put = peer.PutState.deserializeBinary(await receive(Type.PUT_STATE));
  t.strictSame([put.getKey(), [...put.getValue_asU8()]], ['key', [7]]);
  send(Type.RESPONSE);
  t.equal(peer.Response.deserializeBinary(await receive(Type.COMPLETED)).getStatus(), 200);
  send(Type.TRANSACTION);
  t.match(Buffer.from(await receive(Type.ERROR)).toString(), /key.*value/);
  stream.on('error', () => {}).cancel();
});

t.test('peer settings: peer and chaincode use only addresses on loopback', async (t) => {
  const folder = await makeTempFolder(t);
  writePeerFiles(folder, chaincodePortOf(organisation));
  const text = readFileSync(join(folder, 'core.yaml'), 'utf8');
  t.notMatch(text, /"\w*(address|endpoint)"/i);
  const listening = Object.entries(environment).filter(([name]) => name.endsWith('LISTENADDRESS'));
  const [builder] = JSON.parse(text).chaincode.externalBuilders;
  execFileSync(join(builder.path, 'bin/release'), ['', join(folder, 'with space')]);
  const file = join(folder, 'with space/chaincode/server/connection.json');
  t.strictSame(
    [...listening.map(([, address]) => address), JSON.parse(readFileSync(file, 'utf8')).address],
    [0, 1, 2, 3].map((offset) => `127.0.0.1:${organisation.peerPort + offset}`),
  );
});

t.test('bench peer: the folder must have both programs of Fabric', async (t) => {
  const folder = await makeTempFolder(t);
  const write = (name: string, output: string) =>
    writeFileSync(join(folder, name), `#!/bin/sh\necho '${output}'\n`, { mode: 0o755 });
  const find = () => findFabricPrograms('--fabric-programs', folder);
  await t.rejects(find(), { kind: 'usage', message: /^--fabric-programs \S+\/peer:/ });
  write('peer', ' Version: v3.1.4');
  write('orderer', 'another program');
  await t.rejects(find(), { kind: 'usage', message: /^--fabric-programs \S+\/orderer:/ });
  write('orderer', ' Version: v3.1.5');
  t.match(await find(), { peer: { version: 'v3.1.4' }, orderer: { version: 'v3.1.5' } });
});
