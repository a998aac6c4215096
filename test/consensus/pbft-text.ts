/** Messages and records as the lines of a transcript, and forged messages from such lines. */
import type {
  CoreRecord,
  Entry,
  Message,
  ViewChange,
} from '../../orderer/consensus/pbft/message.ts';
import type { CheckpointCertificate, ReplicaId } from '../../orderer/consensus/types.ts';
import { proposalOf } from './readable-digests.ts';
import { describeShared } from './transcript-dialect.ts';

export function describe(message: Message): string | undefined {
  switch (message.kind) {
    case 'pre-prepare':
    case 'prepare':
    case 'commit':
      return `${message.kind} ${message.view}/${message.digest}`;
    case 'decided':
    case 'proposal-request':
    case 'proposal-response':
      return `${message.kind} ${message.digest}`;
    case 'view-change': {
      const list = (entries: ViewChange['prepared']): string =>
        entries.map(({ view, digest }) => `${view}/${digest}`).join(', ') || 'nothing';
      const { view, checkpoint, prepared, prePrepared } = message;
      return `view-change ${view} above ${checkpoint.sequence}: P ${list(prepared)}; Q ${list(prePrepared)}`;
    }
    case 'new-view': {
      const from = message.viewChanges.map(({ replica }) => replica).join(' ');
      const choices = message.choices.map(({ digest }) => digest).join(', ') || 'nothing';
      return `new-view ${message.view} by ${from}: ${choices}`;
    }
    case 'view-change-request':
      return `view-change-request of ${message.replica}`;
    default:
      return describeShared(message);
  }
}

export function describeRecord(record: CoreRecord): string {
  switch (record.kind) {
    case 'pre-prepared':
    case 'prepared':
      return `${record.kind} ${record.view}/${record.digest}`;
    case 'view': {
      const { message } = record;
      const of = message.kind === 'view-change' ? ` of ${message.from}` : '';
      return `${message.kind} ${message.view}${of}`;
    }
    case 'stable':
      return `stable ${record.certificate.sequence}`;
    case 'learned':
      return `learned ${record.sequence}`;
    case 'suspicion':
      return `suspicion ${record.view}`;
    case 'recovering':
      return 'recovering';
  }
}

/** `0/1 [a/1], 1/1 null`, or `nothing`. */
export function parseEntries(text: string): Entry[] {
  if (text === 'nothing' || text === '') return [];
  return text.split(', ').map((entry) => {
    const [view = '', digest = ''] = entry.split(/\/(.*)/);
    return { view: Number(view), digest, sequence: proposalOf(digest).sequence };
  });
}

/**
 * `prepare 0/1 [b/1]`; `view-change 1: P nothing; Q 0/1 [b/1]` above this checkpoint; or `new-view 1 by 0 1 2`, whose
 * view-changes no replica has.
 */
export function parseMessage(
  text: string,
  from: ReplicaId,
  checkpoint: CheckpointCertificate,
): Message {
  const [, view, p = '', q = ''] = /^view-change (\d+): P (.*); Q (.*)$/.exec(text) ?? [];
  if (view !== undefined) {
    const entries = { prepared: parseEntries(p), prePrepared: parseEntries(q) };
    return {
      kind: 'view-change',
      view: Number(view),
      from,
      checkpoint,
      ...entries,
      proof: 'signed',
    };
  }
  const [kind, rest = ''] = text.split(/ (.*)/);
  if (kind === 'new-view') {
    const [newView = 0, ...replicas] = rest.match(/\d+/g)!.map(Number);
    const viewChanges = replicas.map((replica) => ({ replica, digest: `unknown ${replica}` }));
    return { kind, view: newView, viewChanges, choices: [], proof: 'signed' };
  }
  const [entry] = parseEntries(rest) as [Entry];
  const proposal = kind === 'pre-prepare' ? { proposal: proposalOf(entry.digest) } : {};
  return { kind, ...entry, ...proposal } as Message;
}
