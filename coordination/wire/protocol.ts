/** The numbers and records of ZooKeeper's protocol, and the requests that gateways add to it. */
import { type JuteReader, JuteWriter } from '../../ledger/coordination/jute.ts';

/** The largest frame that ZooKeeper accepts by default (`jute.maxbuffer`). */
export const frameBytesMax = 0xf_ffff;

export const opcodes = {
  create: 1,
  delete: 2,
  exists: 3,
  getData: 4,
  setData: 5,
  getAcl: 6,
  setAcl: 7,
  getChildren: 8,
  sync: 9,
  ping: 11,
  getChildren2: 12,
  check: 13,
  multi: 14,
  create2: 15,
  reconfig: 16,
  checkWatches: 17,
  removeWatches: 18,
  createContainer: 19,
  createTtl: 21,
  multiRead: 22,
  auth: 100,
  setWatches: 101,
  sasl: 102,
  getEphemerals: 103,
  getAllChildrenNumber: 104,
  setWatches2: 105,
  addWatch: 106,
  whoAmI: 107,
  closeSession: -11,
  /** In the reply to `multi`: a part that failed. In both directions: the end. */
  error: -1,
  // Only gateways know the rest. They are encoded in Jute too, and shown as request → reply. In a list, each item
  // follows a flag that is true, and a flag that is false ends it.
  /** number long · highest number with a received reply long · opcode int · a write → the reply to that write */
  once: 1000,
  /** path · the name after which to begin · count int → names · has more bool */
  getChildrenPage: 1001,
  /**
   * path · recursive bool · zxid long · index int → list of (zxid · index · type · path · version · data · previous
   * data) · next zxid · next index · is newest bool
   */
  getChanges: 1002,
  /** the ID after which to begin long → list of (ID · timeout · gateway · number of ephemerals · their paths) */
  getSessions: 1003,
  /** path · amount long → the sum long */
  add: 1004,
  /** nothing → the size of the largest request int */
  getRequestLimit: 1005,
} as const;

/** In place of the number of a request. */
export const xids = { event: -1, ping: -2, auth: -4 } as const;

export const codes = {
  ok: 0,
  /** A part of a `multi` after the one that failed. */
  notAttempted: -2,
  connectionLoss: -4,
  malformed: -5,
  unimplemented: -6,
  badArguments: -8,
  noNode: -101,
  noAuth: -102,
  badVersion: -103,
  noChildrenForEphemerals: -108,
  nodeExists: -110,
  notEmpty: -111,
  sessionExpired: -112,
  invalidAcl: -114,
  authFailed: -115,
  sessionMoved: -118,
  noWatcher: -121,
  reconfigDisabled: -123,
  saslRequired: -124,
  quotaExceeded: -125,
  throttled: -127,
  /** Of gateways only: the blocks with the requested changes were deleted. */
  pruned: -1000,
} as const;
export type Code = (typeof codes)[keyof typeof codes];

export const createFlags = {
  persistent: 0,
  ephemeral: 1,
  sequential: 2,
  ephemeralSequential: 3,
  container: 4,
  ttl: 5,
  ttlSequential: 6,
} as const;

export const eventTypes = { created: 1, deleted: 2, data: 3, children: 4 } as const;
export type EventType = (typeof eventTypes)[keyof typeof eventTypes];

/** Of `addWatch`. */
export const watchModes = { persistent: 0, recursive: 1 } as const;
/** Of `checkWatches` and `removeWatches`. */
export const watcherTypes = { children: 1, data: 2, any: 3, persistent: 4, recursive: 5 } as const;

export const permissions = { read: 1, write: 2, create: 4, delete: 8, admin: 16, all: 31 } as const;

/** Matches every version of a node. */
export const anyVersion = -1;

/** A zxid or the ID of a session, as ZooKeeper prints it. */
export const formatId = (id: number): string => `0x${id.toString(16)}`;

/** The metadata of a node. A zxid is the number of a write; times are in ms since 1970. */
export type Stat = {
  /** The write that created the node. */
  readonly czxid: number;
  /** The last write of its data. */
  readonly mzxid: number;
  readonly ctime: number;
  readonly mtime: number;
  /** Number of changes of its data. */
  readonly version: number;
  /** Number of changes of its children. */
  readonly cversion: number;
  /** Number of changes of its ACL. */
  readonly aversion: number;
  /** The session with which the node ends; 0 if there is none. */
  readonly ephemeralOwner: number;
  readonly dataLength: number;
  readonly numChildren: number;
  /** The last write that created or deleted a child. */
  readonly pzxid: number;
};

export function readStat(reader: JuteReader): Stat {
  return {
    czxid: reader.long(),
    mzxid: reader.long(),
    ctime: reader.long(),
    mtime: reader.long(),
    version: reader.int(),
    cversion: reader.int(),
    aversion: reader.int(),
    ephemeralOwner: reader.long(),
    dataLength: reader.int(),
    numChildren: reader.int(),
    pzxid: reader.long(),
  };
}

/** Such as `world` and `anyone`, `ip` and an address, or `digest` and `user:hash`. */
export type Identity = { readonly scheme: string; readonly id: string };

export type AclEntry = Identity & {
  /** The sum of: 1 read, 2 write, 4 create children, 8 delete children, 16 change the ACL. */
  readonly permissions: number;
};

export const openAcl: readonly AclEntry[] = [
  { permissions: permissions.all, scheme: 'world', id: 'anyone' },
];

export const readIdentity = (reader: JuteReader): Identity => ({
  scheme: reader.text(),
  id: reader.text(),
});

export const writeIdentity = (writer: JuteWriter, { scheme, id }: Identity): JuteWriter =>
  writer.text(scheme).text(id);

export const readAcl = (reader: JuteReader): AclEntry[] =>
  reader.list(() => ({ permissions: reader.int(), scheme: reader.text(), id: reader.text() }));

export const writeAcl = (writer: JuteWriter, acl: readonly AclEntry[]): JuteWriter =>
  writer.list(acl, (_, entry) => writeIdentity(writer.int(entry.permissions), entry));

/** Precedes each part of a `multi`, and of its reply. */
export const writePartHeader = (writer: JuteWriter, opcode: number, code: number): JuteWriter =>
  writer.int(opcode).bool(false).int(code);

export const writeEndOfParts = (writer: JuteWriter): JuteWriter =>
  writer.int(opcodes.error).bool(true).int(-1);

/** True if the blob is the reply to a `multi` of which a part has failed with this code. */
export function hasFailedPart(reply: string, code: Code): boolean {
  if (!reply.startsWith('\xff\xff\xff\xff\0')) return false;
  return reply.includes(writePartHeader(new JuteWriter(), opcodes.error, code).takeBlob());
}

/** The opcode of the next part; undefined after the last one, and if the bytes are malformed. */
export function readPartHeader(reader: JuteReader): number | undefined {
  const opcode = reader.int();
  const isDone = reader.bool();
  reader.int();
  return isDone || !reader.isValid ? undefined : opcode;
}
