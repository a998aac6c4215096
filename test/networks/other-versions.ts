/**
 * Copies of the compiled project that are changed into made-up other versions. The next one has a
 * field more in its status message, and sends a message of a new kind, in the way that
 * `docs/compatibility.md` asks for. The earlier one knows none of the settings with a version gate. The patient one has
 * slower heartbeats.
 */
import {
  cpSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fastPathProtocolMin, newestProtocol } from '../../orderer/encoding/protocol-versions.ts';
import { leaveBundles, makeBundle, useBundle } from '../support/bundles.ts';
import { root } from '../support/sources.ts';
import type { Owner } from './ports.ts';

export const nextProtocol = newestProtocol + 1;
/** Logged when a message of the new kind arrives. */
export const greetingText = 'greeting received';

const codec = 'consensus/pbft/wire/codec';

/** Compiled file, the code that occurs in it once, and what replaces it. */
type Change = readonly [file: string, was: string, becomes: string];

const nextChanges: readonly Change[] = [
  [
    'encoding/protocol-versions',
    `newestProtocol = ${newestProtocol};`,
    `newestProtocol = ${nextProtocol};`,
  ],
  [codec, 'stableCheckpoint: 25,', 'stableCheckpoint: 25, longerStatus: 1000,'],
  ['encoding/frame-kinds', 'statement: 21,', 'statement: 21, greeting: 1001,'],
  [codec, 'function encodeFrame(message)', 'function encodeFrame(message, protocol)'],
  [
    codec,
    'return { kind: pbftFrameKinds.status, bytes: writer.finish() };',
    `if (protocol < ${nextProtocol}) return { kind: pbftFrameKinds.status, bytes: writer.finish() };
     return { kind: pbftFrameKinds.longerStatus, bytes: writer.u32(7).finish() };`,
  ],
  [
    codec,
    'case pbftFrameKinds.status:',
    `case pbftFrameKinds.longerStatus: {
       const status = readStatus(reader, context);
       return reader.u32() === 7 ? status : undefined;
     }
     case pbftFrameKinds.status:`,
  ],
  ['replica/replica-runner', 'const { kind, bytes } = protocol.messages.encodeFrame(message);', ''],
  [
    'replica/replica-runner',
    'transport.send(to, kind, bytes);',
    `for (const peer of to === 'all' ? this.#signatureChecks.keys() : [to]) {
       if (peer === this.#self) continue;
       const version = transport.peerInfo(peer).protocol;
       const { kind, bytes } = protocol.messages.encodeFrame(message, version);
       transport.send(peer, kind, bytes);
     }`,
  ],
  [
    'channel/channel',
    'replica.onConnection(peer);',
    `replica.onConnection(peer);
     const { transport } = this.#dependencies;
     if (transport.isConnected(peer) && transport.peerInfo(peer).protocol >= ${nextProtocol})
       transport.send(peer, frameKinds.greeting, Uint8Array.of(1));`,
  ],

  [
    'channel/channel',
    'const isWellFormed =',
    `if (kind === frameKinds.greeting)
       return this.#dependencies.log({ level: 'info', message: '${greetingText}', orderer: peer + 1 });
     const isWellFormed =`,
  ],
];

const earlierChanges: readonly Change[] = [
  [
    'encoding/protocol-versions',
    `newestProtocol = ${newestProtocol};`,
    `newestProtocol = ${fastPathProtocolMin - 1};`,
  ],
  ['encoding/protocol-versions', 'gate?.protocolMin ?? ', ''],
  ['api-adapter/cluster-status', 'fastPath: config.settings.fastPath,', ''],
  ['api-adapter/cluster-status', 'strictBlocks: config.settings.strictBlocks,', ''],
  ['api-adapter/cluster-status', 'hardened: config.settings.hardened,', ''],
  ['api-adapter/cluster-status', 'proofs: config.settings.proofs,', ''],
  ['../api/rest/routes/administration', "'/restart/steps'", "'/restart/unknown'"],
  ['recovery/journal-replay', 'recordKind === replayed.kind', 'false'],
  ['consensus/shared/wire/records', 'kind === recordKinds.suspicion', 'false'],
];

/**
 * Peers drop an orderer that is silent for 3 s. If 64 orderers share two cores, a tenth of a second of work lasts that
 * long, and the new handshakes then keep all of them busy for good. This version may be silent for a minute.
 */
const patientChanges: readonly Change[] = [
  ['transport/handshake-budget', 'heartbeatMs = 500;', 'heartbeatMs = 10_000;'],
];

export const buildNextVersion = (owner: Owner) => buildVersion(owner, nextChanges);
export const buildEarlierVersion = (owner: Owner) => buildVersion(owner, earlierChanges);
export const buildPatientVersion = (owner: Owner) => buildVersion(owner, patientChanges);

/** Returns the program of an orderer with these changes. */
async function buildVersion(owner: Owner, changes: readonly Change[]): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'verbatim-version-'));
  const out = join(folder, 'out');
  owner.teardown(() => rmSync(folder, { recursive: true }));
  for (const name of readdirSync(root).filter((name) => name !== 'out' && !name.startsWith('.')))
    symlinkSync(join(root, name), join(folder, name));
  cpSync(join(root, 'out'), out, {
    recursive: true,
    filter: (path) => path !== join(root, 'out/test') && !path.endsWith('.d.ts'),
  });
  leaveBundles(out);
  for (const [name, was, becomes] of changes) {
    const file = join(out, 'orderer', `${name}.js`);
    const pieces = readFileSync(file, 'utf8').split(was);
    if (pieces.length !== 2) throw new Error(`${name}: occurs ${pieces.length - 1} times: ${was}`);
    writeFileSync(file, pieces.join(becomes));
  }
  if ((await makeBundle(out, 'orderers')) === undefined) useBundle(out, 'orderers');
  return join(out, 'orderer/main.js');
}
