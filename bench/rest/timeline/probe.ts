/**
 * Records when an orderer takes each step of a transaction. Node's option `--import` loads this file
 * before the orderer, and it wraps methods of the stages, so the product has no code for it. The
 * events are written to a file when the process exits.
 */
import { writeFileSync } from 'node:fs';
import { Socket } from 'node:net';
import { isMainThread } from 'node:worker_threads';
import { OwnBatches } from '../../../orderer/admission/own-batches.ts';
import { SubmissionQueue } from '../../../orderer/admission/submission-queue.ts';
import { BlockSigner } from '../../../orderer/blocks/block-signer.ts';
import { BlocksStage } from '../../../orderer/blocks/blocks.ts';
import { Channel } from '../../../orderer/channel/channel.ts';
import { frameKinds } from '../../../orderer/encoding/frame-kinds.ts';
import { JournalWriter } from '../../../orderer/journal/journal-writer.ts';
import { PayloadStage } from '../../../orderer/payload/payload.ts';
import { type Event, type EventKind, eventsFile, folderVariable, nowMicros } from './events.ts';

/** The events are a ring of columns, so that recording them keeps no objects alive. */
const eventsMax = 1 << 18;
const kinds = new Array<EventKind>(eventsMax);
const times = new Float64Array(eventsMax);
const cpuTimes = new Float64Array(eventsMax);
let eventCount = 0;
let probeMicros = 0;

/** If a reading of the CPU time seems to take longer, another thread of the process has run. */
const readingMicrosMax = 10;

function record(kind: EventKind): void {
  const micros = nowMicros();
  const before = process.cpuUsage();
  const { user, system } = process.cpuUsage();
  // Reading the CPU time is most of what an event costs. The second reading tells how much.
  probeMicros += 2 * Math.min(user + system - before.user - before.system, readingMicrosMax);
  const index = eventCount++ % eventsMax;
  kinds[index] = kind;
  times[index] = micros;
  cpuTimes[index] = user + system - probeMicros;
}

function listEvents(): Event[] {
  const length = Math.min(eventCount, eventsMax);
  return Array.from({ length }, (_, offset) => {
    const index = (eventCount - length + offset) % eventsMax;
    return { kind: kinds[index]!, micros: times[index]!, cpuMicros: cpuTimes[index]! };
  });
}

type Method = (...args: never[]) => unknown;

/** Calls `onCall` before each call of the method. */
function observe<Name extends string, Target extends Record<Name, Method>>(
  target: Target,
  name: Name,
  onCall: (this: Target, ...args: Parameters<Target[Name]>) => unknown,
): void {
  const method = target[name];
  Reflect.set(target, name, function (this: Target, ...args: Parameters<Target[Name]>) {
    onCall.apply(this, args);
    return method.apply(this, args);
  });
}

function observeStages(): void {
  observe(SubmissionQueue.prototype, 'submit', () => record('request read'));
  observe(PayloadStage.prototype, 'publish', () => record('sealed'));
  observe(Channel.prototype, 'onPayload', () => record('batch received'));
  observe(Channel.prototype, 'onProposal', () => record('proposal received'));
  observe(BlocksStage.prototype, 'addDecision', () => record('decided'));
  observe(OwnBatches.prototype, 'onDecided', () => record('assembled'));
  const { sign } = BlockSigner.prototype;
  BlockSigner.prototype.sign = function (own) {
    const isNew = own.signature === undefined;
    const signature = sign.call(this, own);
    if (isNew) record('signed');
    return signature;
  };
  observe(OwnBatches.prototype, 'onCertified', () => record('certified'));
  observe(Socket.prototype, 'write', (data) => {
    if (typeof data === 'string' && data.startsWith('HTTP/1.1 200')) record('answer written');
  });
}

function observeJournal(): void {
  const { whenDurable } = JournalWriter.prototype;
  JournalWriter.prototype.whenDurable = function (callback) {
    record('write begun');
    whenDurable.call(this, () => {
      record('write done');
      callback();
    });
  };
}

function observeTransport({ transport, epoch }: Channel): void {
  const unflushed = new Set<EventKind>();
  observe(transport, 'broadcastPayload', () => unflushed.add('batch sent'));
  observe(transport, 'sendProposal', () => unflushed.add('proposal sent'));
  observe(transport, 'writeRegister', (_, register) => {
    if (epoch.board.isVote(register)) unflushed.add('vote sent');
  });
  observe(transport, 'send', (_, kind) => {
    if (kind === frameKinds.blockSignature) unflushed.add('signature sent');
  });
  observe(transport, 'flush', () => {
    if (unflushed.size === 0) return;
    for (const kind of unflushed) record(kind);
    unflushed.clear();
  });
}

const folder = process.env[folderVariable];
// The first channel of a REST orderer runs in the main thread.
if (folder !== undefined && isMainThread) {
  observeStages();
  observeJournal();
  observe(Channel.prototype, 'start', function () {
    observeTransport(this);
  });
  process.on('exit', () =>
    writeFileSync(eventsFile(folder, process.pid), JSON.stringify(listEvents())),
  );
}
