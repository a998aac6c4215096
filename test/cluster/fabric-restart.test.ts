/** Fabric networks that were restored or moved continue with blocks that peers accept. */
import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Server, ServerCredentials, type ServerDuplexStream } from '@grpc/grpc-js';
import t, { type Test } from 'tap';
import {
  adminAddress,
  administratorFolder,
  channelFolder,
  ordererFolder,
} from '../../cli/fabric/home.ts';
import { encodeBlock, parseBlock } from '../../ledger/block.ts';
import { parseCertificate } from '../../ledger/certificate.ts';
import {
  bytesField,
  empty,
  getBytes,
  getMessage,
  getUint,
  uintField,
} from '../../ledger/protobuf.ts';
import { organisation, startNetwork } from '../fabric/support/cli-network.ts';

const channelFolderOf = (home: string, id: number): string => channelFolder(home, id, 'mychannel');
/** For a restart from a script, in a network that has no peer. */
const consent = ['--yes', '--without-peers'];

/** The Deliver service of a peer that has committed these blocks. Returns its address. */
async function servePeer(t: Test, home: string, chain: readonly Uint8Array[]): Promise<string> {
  const committed = chain.map((bytes) => {
    const block = parseBlock(bytes)!;
    const marks = [new Uint8Array(block.data.length), empty, bytesField(1, new Uint8Array(32))];
    return encodeBlock({ ...block, metadata: [...block.metadata.slice(0, 2), ...marks] });
  });
  const deliver = (call: ServerDuplexStream<Buffer, Uint8Array>) =>
    call.on('data', (envelope: Buffer) => {
      const specified = getMessage(getBytes(getBytes(getBytes(envelope, 1), 2), 1), 3);
      const blocks = committed.slice(specified === undefined ? -1 : getUint(specified, 1));
      for (const block of blocks) call.write(bytesField(2, block));
      call.write(uintField(1, 404));
    });
  const server = new Server();
  server.register('/protos.Deliver/Deliver', deliver, Buffer.from, (bytes) => bytes, 'bidi');
  const read = (name: string) =>
    readFileSync(join(home, organisation, 'peers/peer0.org1.example.com/tls', name));
  const pair = { private_key: read('server.key'), cert_chain: read('server.crt') };
  const port = await promisify(server.bindAsync.bind(server))(
    '127.0.0.1:0',
    ServerCredentials.createSsl(null, [pair]),
  );
  t.teardown(() => server.forceShutdown());
  return `127.0.0.1:${port}`;
}

t.test('fabric restart: restored orderers take back the later blocks of a peer', async (t) => {
  const { folder, home, run, fabric, submit, fetchChain, findRejections } = await startNetwork(t);
  const file = join(folder, 'backup');
  t.equal(await submit(1), 'block 1');
  t.match(await run('backup', file), { code: 0, stdout: /blocks 0 to 1 of channel "mychannel"/ });
  t.equal(await submit(2), 'block 2');
  const before = await fetchChain(2);
  const peer = await servePeer(t, home, before);
  t.match(await fabric('restart', '--peer', peer), {
    code: 1,
    stderr: /no chain restart is needed/,
  });

  await fabric('down');
  const [fourth, later, restored] = [
    channelFolderOf(home, 4),
    join(folder, 'later'),
    join(folder, 'restored'),
  ];
  renameSync(fourth, later);
  rmSync(home, { recursive: true });
  t.match(await run('restore', file), { code: 0, stdout: /verbatim fabric network restart/ });
  // For one command, orderer 4 has its ledger from before the restore.
  renameSync(fourth, restored);
  renameSync(later, fourth);
  t.match(await fabric('restart', '--without', '4', ...consent), {
    code: 6,
    stderr: /Orderer 4 .*as lost.*up to 2 .*--accept-loss 4/,
  });
  t.match(await fabric('restart', '--without', '4', '--accept-loss', '4', '--dry-run'), {
    code: 0,
    stdout: /^(?!.*is named as lost).*abandons block 2/s,
  });
  renameSync(fourth, later);
  renameSync(restored, fourth);
  t.match(await fabric(), { code: 1, stderr: /verbatim fabric network restart/ });
  t.match(await fabric('status'), { code: 1, stdout: /^4 +recovering +2 /m });
  t.match(await fabric('restart', '--peer', peer, '--dry-run'), {
    code: 0,
    stdout: /after block 2.*undone.*not changed/s,
  });
  const withoutPeer = await fabric('restart', '--yes');
  t.match(withoutPeer, { code: 6, stderr: /No peer at \S+/ });
  t.notMatch(withoutPeer.stdout, 'rollback');
  t.match(await fabric('restart', '--peer', peer), { code: 2, stderr: /--yes/ });
  t.equal((await fetchChain(1)).length, 2);
  t.match(await fabric('restart', '--peer', peer, '--yes'), {
    code: 0,
    stdout: /config block 3/,
  });
  t.equal(await submit(3), 'block 4');
  const after = await fetchChain(3);
  // Each orderer may have the signatures of another quorum.
  const headersOf = (chain: readonly Uint8Array[]) =>
    chain.map((bytes) => parseBlock(bytes)?.header);
  t.strictSame(headersOf(after.slice(0, 3)), headersOf(before));
  t.strictSame(findRejections(after, 'v3'), []);
});

/** As a liar would return the block, who keeps its valid signature to itself. */
function withSpoiledSignature(block: Uint8Array): Uint8Array {
  const copy = Uint8Array.from(block);
  const { signature } = parseCertificate(parseBlock(copy)!.metadata)!.signatures[0]!;
  signature[signature.length - 1]! ^= 1;
  return copy;
}

t.test('fabric restart: the operators of moved orderers sign one after another', async (t) => {
  const { folder, home, network, run, fabric, submit, fetchChain, findRejections } =
    await startNetwork(t, '--peers', '2.5');
  t.equal(await submit(1), 'block 1');
  const backup = join(folder, 'backup');
  t.match(await run('backup', backup), { code: 0 });
  await fabric('down');
  for (const moved of [2, 3, 4].map((id) => ordererFolder(home, id))) {
    execFileSync('cp', ['-a', moved, `${moved}.copy`]);
    rmSync(moved, { recursive: true });
    renameSync(`${moved}.copy`, moved);
  }
  t.match(await fabric(), { code: 1, stderr: /\([234], [34].*lost votes/ });
  const tls = (name: string): string => join(administratorFolder(home), 'tls', name);
  const restartAt = (ids: number[], ...options: string[]) =>
    fabric(
      'restart',
      '--orderer',
      ...ids.map((id) => adminAddress(network, id)),
      ...['--ca-file', tls('ca.crt'), '--client-cert', tls('client.crt')],
      ...['--client-key', tls('client.key'), '--channel', 'mychannel', ...consent, ...options],
    );
  const [block, rival] = [
    ['--block', join(folder, 'restart.pb')],
    ['--block', join(folder, 'rival.pb')],
  ];
  t.match(await restartAt([2]), { code: 1, stderr: /of 3 consenters/ });
  t.match(await restartAt([1, 2, 3]), { code: 6, stdout: /consenter 4 .* takes no part/ });
  t.match(await restartAt([1, 2], ...block), { code: 0, stdout: /2 of the 3/ });
  const signedByTwo = readFileSync(block[1]!);
  const spoiled = ['--block', join(folder, 'spoiled.pb')];
  writeFileSync(spoiled[1]!, withSpoiledSignature(signedByTwo));
  t.match(await restartAt([3], ...spoiled), { code: 0, stdout: /2 of the 3/ });
  t.match(await restartAt([4], ...rival), { code: 0, stdout: /1 of the 3/ });
  t.match(await restartAt([2], ...rival), {
    code: 7,
    stderr: /another restart block 2/,
  });
  t.match(await restartAt([3], ...block), { code: 0, stdout: /orders again/ });
  t.match(await submit(1), /^block \d+$/);
  t.strictSame(findRejections(await fetchChain(1), 'v2.5'), []);

  await fabric('down');
  t.match(await run('restore', backup, '--orderer', '1', '2', '3', '4'), { code: 0 });
  await fabric();
  t.match(await restartAt([1, 2], ...block), { code: 7, stderr: /used before/ });
});

/** A network in which block 2 was delivered, and is now only in the journal of orderer 1. */
async function loseAllButOneJournal(t: Test) {
  const started = await startNetwork(t);
  const { folder, home, network, fabric, submit, fetchChain } = started;
  const ledgerFiles = network.orderers.flatMap((id) =>
    ['ledger', 'tip', 'mark'].map((name) => join(channelFolderOf(home, id), name)),
  );
  t.equal(await submit(1), 'block 1');
  await fabric('down');
  for (const [index, file] of ledgerFiles.entries())
    cpSync(file, join(folder, `earlier-${index}`), { recursive: true });
  await fabric();
  t.equal(await submit(1), 'block 2');
  const delivered = await fetchChain(1);
  await fabric('down');
  // As after a kill before the ledgers' next write, which no test can time.
  for (const [index, file] of ledgerFiles.entries()) {
    rmSync(file, { recursive: true });
    if (!file.endsWith('mark')) renameSync(join(folder, `earlier-${index}`), file);
  }
  for (const id of [2, 3, 4])
    rmSync(join(channelFolderOf(home, id), 'journal'), { recursive: true });
  return {
    ...started,
    async expectKept(): Promise<void> {
      t.match(await submit(2), /^block \d+$/);
      const chain = await fetchChain(2);
      t.strictSame(parseBlock(chain[2]!)?.header, parseBlock(delivered[2]!)?.header);
      t.strictSame(started.findRejections(chain, 'v3'), []);
    },
  };
}

t.test(
  'fabric restart: keeps a block that only one journal has, and peers accept it',
  async (t) => {
    const { fabric, expectKept } = await loseAllButOneJournal(t);
    t.match(await fabric('restart', ...consent), {
      code: 0,
      stdout: /keeps block 2.*config block 3/s,
    });
    await expectKept();
  },
);

t.test('fabric restart: several operators sign such a block before the restart', async (t) => {
  const { folder, home, network, fabric, expectKept } = await loseAllButOneJournal(t);
  await fabric();
  const tls = (name: string): string => join(administratorFolder(home), 'tls', name);
  const restartAt = (...ids: number[]) =>
    fabric(
      ...['restart', '--orderer', ...ids.map((id) => adminAddress(network, id))],
      ...['--ca-file', tls('ca.crt'), '--client-cert', tls('client.crt')],
      ...['--client-key', tls('client.key'), '--channel', 'mychannel'],
      ...['--block', join(folder, 'restart.pb'), ...consent],
    );
  t.match(await restartAt(1, 2), { code: 0, stdout: /journals.*too few/ });
  t.match(await restartAt(3), { code: 0, stdout: /1 of the 3/ });
  t.match(await restartAt(1, 2), { code: 0, stdout: /orders again.*config block 3/ });
  await expectKept();
});
