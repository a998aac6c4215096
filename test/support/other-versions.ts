/**
 * A copy of the compiled project that speaks a made-up next version of the protocol: its status
 * message has a field more, and it sends a message of a new kind. The changes are those that
 * `docs/compatibility.md` asks for.
 */
import {
  cpSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { newestProtocol } from '../../orderer/encoding/protocol-versions.ts';
import { root } from './sources.ts';

export const nextProtocol = newestProtocol + 1;
/** Logged when a message of the new kind arrives. */
export const greetingText = 'greeting received';

const codec = 'consensus/pbft/wire/codec';

/** Compiled file, the code that occurs in it once, and what replaces it. */
const changes: readonly (readonly [file: string, was: string, becomes: string])[] = [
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
    'this.#stages.replica.onConnection(peer);',
    `this.#stages.replica.onConnection(peer);
     const { transport } = this.#dependencies;
     if (transport.isConnected(peer) && transport.peerInfo(peer).protocol >= ${nextProtocol})
       transport.send(peer, frameKinds.greeting, Uint8Array.of(1));`,
  ],
  [
    'channel/channel',
    'case frameKinds.payloadRequest:',
    `case frameKinds.greeting:
       this.#dependencies.log({ level: 'info', message: '${greetingText}', orderer: peer + 1 });
       return true;
     case frameKinds.payloadRequest:`,
  ],
];

/** Returns the program of an orderer of the next version, and the folder to remove afterwards. */
export function buildNextVersion(): { readonly program: string; readonly folder: string } {
  const folder = mkdtempSync(join(tmpdir(), 'verbatim-next-'));
  for (const name of readdirSync(root).filter((name) => name !== 'out' && !name.startsWith('.')))
    symlinkSync(join(root, name), join(folder, name));
  cpSync(join(root, 'out'), join(folder, 'out'), {
    recursive: true,
    filter: (path) => path !== join(root, 'out/test'),
  });
  for (const [name, was, becomes] of changes) {
    const file = join(folder, 'out/orderer', `${name}.js`);
    const pieces = readFileSync(file, 'utf8').split(was);
    if (pieces.length !== 2) throw new Error(`${name}: occurs ${pieces.length - 1} times: ${was}`);
    writeFileSync(file, pieces.join(becomes));
  }
  return { program: join(folder, 'out/orderer/main.js'), folder };
}
