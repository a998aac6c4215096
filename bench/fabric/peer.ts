/** Starts Fabric's program `peer` in the network of a benchmark, and deploys the chaincode. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { messageOf } from '../../base/attempt.ts';
import { Failure } from '../../base/failure.ts';
import { type FabricNetwork, ordererAddress, ordererTlsRoot } from '../../cli/fabric/home.ts';
import { createdOrganisations, peerEnvironment } from '../../cli/fabric/peer-environment.ts';
import { blockFile } from '../../cli/network/fabric-files.ts';
import { environmentWithout, runProgram, startServers, waitUntil } from '../harness/servers.ts';
import type { TemporaryHome } from '../harness/temporary-home.ts';
import { chaincodePortOf, clientIdentity } from './network.ts';

const chaincode = 'bench';
/** For one command of `peer`, with all its attempts. */
const commandTimeoutMs = 60_000;

const isListening = (port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1');
    socket.on('error', () => resolve(false)).on('connect', () => resolve(!!socket.destroy()));
  });

/** The orderers must be running. Resolves with the processes of peer and chaincode, and the way to the Gateway. */
export async function startPeer(home: TemporaryHome, network: FabricNetwork, executable: string) {
  const organisation = createdOrganisations(network)[0]!;
  const [port, chaincodePort] = [organisation.peerPort, chaincodePortOf(organisation)];
  const folder = join(home.path, 'peer');
  const source = writePeerFiles(folder, chaincodePort);
  const environmentOf = (role: 'peer' | 'admin') => ({
    ...environmentWithout(/^(CORE|FABRIC)_/),
    ...peerEnvironment(network, organisation, role),
    FABRIC_CFG_PATH: folder,
  });
  const runPeer = async (...args: readonly string[]): Promise<string> => {
    const options = { env: environmentOf('admin'), cwd: folder, timeout: commandTimeoutMs };
    const { stdout } = await runProgram(executable, args, options).catch(({ message }) => {
      throw new Failure('failed', message.trimEnd());
    });
    return stdout.trim();
  };

  const lifecycle = ['lifecycle', 'chaincode'];
  const file = 'chaincode.tar.gz';
  await runPeer(...lifecycle, 'package', file, '--lang=node', `--path=${source}`, '--label=bench');
  const packageId = await runPeer(...lifecycle, 'calculatepackageid', file);
  const pids = await startServers(home, [
    {
      name: 'The peer',
      folder,
      executable,
      args: ['node', 'start'],
      environment: environmentOf('peer'),
      isReady: () => isListening(port),
    },
    {
      name: 'The chaincode',
      folder: join(home.path, 'chaincode'),
      args: [join(import.meta.dirname, 'chaincode.js'), String(chaincodePort), packageId],
      isReady: () => isListening(chaincodePort),
    },
  ]);
  await runPeer('channel', 'join', `--blockpath=${blockFile(network)}`);
  await runPeer(...lifecycle, 'install', file);
  const definition = [
    ...[`--channelID=${network.channel}`, `--name=${chaincode}`, '--version=1', '--sequence=1'],
    ...[`--orderer=${ordererAddress(network, 1)}`, '--tls'],
    `--cafile=${ordererTlsRoot(network.home)}`,
  ];
  // New orderers of Fabric reject transactions until they have a leader.
  let refusal: string | undefined;
  const isApproved = async (): Promise<boolean> => {
    refusal = await runPeer(
      ...lifecycle,
      'approveformyorg',
      ...definition,
      `--package-id=${packageId}`,
    ).then(() => undefined, messageOf);
    return refusal === undefined;
  };
  await waitUntil(() => `${refusal}\nThe command still fails`, isApproved, commandTimeoutMs);
  await runPeer(...lifecycle, 'commit', ...definition);
  const tlsRoot = readFileSync(
    peerEnvironment(network, organisation, 'admin')['CORE_PEER_TLS_ROOTCERT_FILE']!,
  );
  const plan = { ...clientIdentity(network), port, tlsRoot, channel: network.channel, chaincode };
  return { pids, plan };
}

/**
 * The values of Fabric's sample `core.yaml`, where a peer has no default or another one. The sample itself
 * is not used, because it names a Docker socket and listens beyond loopback. `peerEnvironment` has the addresses.
 */
const coreSettings = (builderFolder: string) => ({
  peer: {
    networkId: 'bench',
    BCCSP: { Default: 'SW', SW: { Hash: 'SHA2', Security: 256 } },
    gateway: { enabled: true },
    discovery: {
      enabled: true,
      authCacheEnabled: true,
      authCacheMaxSize: 1000,
      authCachePurgeRetentionRatio: 0.75,
    },
    gossip: {
      orgLeader: true,
      useLeaderElection: false,
      state: { enabled: false, blockBufferSize: 20 },
      pvtData: { pullRetryThreshold: '60s', transientstoreMaxBlockRetention: 20_000 },
    },
    deliveryclient: { blockGossipEnabled: false, policy: 'cluster' },
    handlers: {
      authFilters: [{ name: 'DefaultAuth' }, { name: 'ExpirationCheck' }],
      endorsers: { escc: { name: 'DefaultEndorsement' } },
      validators: { vscc: { name: 'DefaultValidation' } },
    },
  },
  chaincode: {
    externalBuilders: [{ name: 'bench', path: builderFolder }],
    installTimeout: '300s',
    startuptimeout: '300s',
    system: { _lifecycle: 'enable', cscc: 'enable', lscc: 'enable', qscc: 'enable' },
  },
  ledger: { state: { stateDatabase: 'goleveldb' }, history: { enableHistoryDatabase: true } },
  metrics: { provider: 'disabled' },
});

/**
 * Writes `core.yaml`, and an external builder that tells the peer the address of the chaincode. Returns the
 * folder from which the package of the chaincode is made.
 */
export function writePeerFiles(folder: string, chaincodePort: number): string {
  const [builder, source] = [join(folder, 'builder'), join(folder, 'source')];
  for (const each of [join(builder, 'bin'), source]) mkdirSync(each, { recursive: true });
  // JSON is a form of YAML.
  writeFileSync(join(folder, 'core.yaml'), JSON.stringify(coreSettings(builder), undefined, 2));
  writeFileSync(join(source, 'package.json'), '{}');
  const connection = JSON.stringify({ address: `127.0.0.1:${chaincodePort}`, dial_timeout: '30s' });
  const release = `mkdir -p "$2/chaincode/server" && echo '${connection}' > "$2/chaincode/server/connection.json"`;
  for (const [step, command] of Object.entries({ detect: 'true', build: 'true', release }))
    writeFileSync(join(builder, 'bin', step), `#!/bin/sh\n${command}\n`, { mode: 0o755 });
  return source;
}
