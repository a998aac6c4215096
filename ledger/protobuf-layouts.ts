/**
 * The layouts of the protobuf messages that are encoded or read as a whole, under the names of Fabric's
 * `.proto` files. A layout serves as the type, the encoder and the readers of its message
 * (`protobuf-messages.ts`, `fabric/message.ts`). Its fields must be in ascending order, in which they
 * are encoded. Messages that are read field by field are in `protobuf-fields.ts`.
 */

/** `content`: the name of the layout of the field's bytes. Without one, they stay encoded. */
const field =
  <Kind extends string>(kind: Kind) =>
  <Content extends string = never>(number: number, content?: Content) => ({
    kind,
    number,
    content,
  });

/** At most 2^53−1. */
const uint = field('uint');
const uint32 = field('uint32');
/** Also an enum. */
const int32 = field('int32');
/** A number that is only written. Readers accept any value in its place. */
const unread = field('unread');
const text = field('text');
const texts = field('texts');
/** Empty if absent. */
const bytes = field('bytes');
/** Undefined if absent; written even if it is empty. */
const message = field('message');
const repeated = field('repeated');
/** With texts as keys. */
const map = field('map');

export const layouts = {
  // Configs (package common). `fabric/config-tree.ts` reads groups, and limits their depth.
  Config: { sequence: uint(1), channelGroup: message(2) },
  ConfigGroup: {
    version: uint(1),
    groups: map(2, 'ConfigGroup'),
    values: map(3, 'ConfigValue'),
    policies: map(4, 'ConfigPolicy'),
    modPolicy: text(5),
  },
  ConfigValue: { version: uint(1), value: bytes(2), modPolicy: text(3) },
  ConfigPolicy: { version: uint(1), policy: message(2, 'Policy'), modPolicy: text(3) },
  Policy: { type: uint32(1), value: bytes(2) },
  SignaturePolicyEnvelope: { version: int32(1), rule: message(2), identities: repeated(3) },
  ImplicitMetaPolicy: { subPolicy: text(1), rule: int32(2) },
  ConfigUpdateEnvelope: { configUpdate: bytes(1), signatures: repeated(2) },
  ConfigUpdate: {
    channelId: text(1),
    readSet: message(2),
    writeSet: message(3),
    isolatedData: map(5),
  },
  ConfigSignature: { signatureHeader: bytes(1), signature: bytes(2) },

  // The values of a config (packages common, orderer, etcdraft, smartbft and peer)
  HashingAlgorithm: { name: text(1) },
  BlockDataHashingStructure: { width: uint32(1) },
  OrdererAddresses: { addresses: texts(1) },
  Consortium: { name: text(1) },
  Capabilities: { capabilities: map(1, 'Capability') },
  Capability: {},
  Orderers: { consenterMapping: repeated(1, 'Consenter') },
  /** The identity and the certificates are PEM. Fabric abbreviates the names of the latter. */
  Consenter: {
    id: uint32(1),
    host: text(2),
    port: uint32(3),
    mspId: text(4),
    identity: text(5),
    clientTlsCertificate: text(6),
    serverTlsCertificate: text(7),
  },
  ConsensusType: { type: text(1), metadata: bytes(2), state: int32(3) },
  BatchSize: {
    maxMessageCount: uint32(1),
    absoluteMaxBytes: uint32(2),
    preferredMaxBytes: uint32(3),
  },
  BatchTimeout: { timeout: text(1) },
  ChannelRestrictions: { maxCount: uint(1) },
  RaftMetadata: { consenters: repeated(1, 'RaftConsenter'), options: message(2, 'RaftOptions') },
  RaftConsenter: {
    host: text(1),
    port: uint32(2),
    clientTlsCertificate: text(3),
    serverTlsCertificate: text(4),
  },
  RaftOptions: {
    tickInterval: text(1),
    electionTick: uint32(2),
    heartbeatTick: uint32(3),
    maxInflightBlocks: uint32(4),
    snapshotIntervalSize: unread(5),
  },
  BftOptions: {
    requestBatchMaxCount: uint(1),
    requestBatchMaxBytes: uint(2),
    requestBatchMaxInterval: text(3),
    incomingMessageBufferSize: uint(4),
    requestPoolSize: uint(5),
    requestForwardTimeout: text(6),
    requestComplainTimeout: text(7),
    requestAutoRemoveTimeout: text(8),
    requestMaxBytes: uint(9),
    viewChangeResendInterval: text(10),
    viewChangeTimeout: text(11),
    leaderHeartbeatTimeout: text(12),
    leaderHeartbeatCount: uint(13),
    collectTimeout: text(14),
    syncOnStart: uint(15),
    speedUpViewChange: uint(16),
    leaderRotation: int32(17),
    decisionsPerLeader: uint(18),
  },
  AnchorPeers: { anchorPeers: repeated(1, 'AnchorPeer') },
  AnchorPeer: { host: text(1), port: int32(2) },
  ACLs: { acls: map(1, 'APIResource') },
  APIResource: { policyRef: text(1) },

  // Organisations (package msp)
  MSPPrincipal: { principalClassification: int32(1), principal: bytes(2) },
  MSPConfig: { type: int32(1), config: bytes(2) },
  FabricMSPConfig: {
    name: text(1),
    rootCerts: repeated(2),
    intermediateCerts: repeated(3),
    admins: repeated(4),
    revocationList: repeated(5),
    signingIdentity: message(6, 'SigningIdentityInfo'),
    organizationalUnitIdentifiers: repeated(7, 'FabricOUIdentifier'),
    cryptoConfig: message(8, 'FabricCryptoConfig'),
    tlsRootCerts: repeated(9),
    tlsIntermediateCerts: repeated(10),
    fabricNodeOus: message(11, 'FabricNodeOUs'),
  },
  FabricCryptoConfig: { signatureHashFamily: text(1), identityIdentifierHashFunction: text(2) },
  /** An organizational unit, and a certificate of the authority that may assign it. */
  FabricOUIdentifier: { certificate: bytes(1), organizationalUnitIdentifier: text(2) },
  FabricNodeOUs: {
    enable: uint(1),
    clientOuIdentifier: message(2, 'FabricOUIdentifier'),
    peerOuIdentifier: message(3, 'FabricOUIdentifier'),
    adminOuIdentifier: message(4, 'FabricOUIdentifier'),
    ordererOuIdentifier: message(5, 'FabricOUIdentifier'),
  },
  SigningIdentityInfo: { publicSigner: bytes(1), privateSigner: message(2, 'KeyInfo') },
  KeyInfo: { keyIdentifier: text(1) },

  // The transactions of peers, as far as the dashboard shows them (packages peer, rwset and kvrwset)
  Transaction: { actions: repeated(1, 'TransactionAction') },
  TransactionAction: { payload: bytes(2, 'ChaincodeActionPayload') },
  ChaincodeActionPayload: {
    chaincodeProposalPayload: bytes(1, 'ChaincodeProposalPayload'),
    action: bytes(2, 'ChaincodeEndorsedAction'),
  },
  ChaincodeProposalPayload: { input: bytes(1, 'ChaincodeInvocationSpec') },
  ChaincodeInvocationSpec: { chaincodeSpec: bytes(1, 'ChaincodeSpec') },
  ChaincodeSpec: { chaincodeId: bytes(2, 'ChaincodeID'), input: bytes(3, 'ChaincodeInput') },
  ChaincodeID: { name: text(2) },
  ChaincodeInput: { args: repeated(1) },
  ChaincodeEndorsedAction: {
    proposalResponsePayload: bytes(1, 'ProposalResponsePayload'),
    endorsements: repeated(2, 'Endorsement'),
  },
  Endorsement: { endorser: bytes(1) },
  ProposalResponsePayload: { extension: bytes(2, 'ChaincodeAction') },
  ChaincodeAction: {
    results: bytes(1, 'TxReadWriteSet'),
    events: bytes(2, 'ChaincodeEvent'),
    response: bytes(3, 'Response'),
    chaincodeId: bytes(4, 'ChaincodeID'),
  },
  ChaincodeEvent: { eventName: text(3) },
  Response: { status: int32(1), payload: bytes(3) },
  TxReadWriteSet: { nsRwset: repeated(2, 'NsReadWriteSet') },
  NsReadWriteSet: { namespace: text(1), rwset: bytes(2, 'KVRWSet') },
  KVRWSet: { reads: repeated(1, 'KVRead'), writes: repeated(3, 'KVWrite') },
  KVRead: { key: text(1), version: repeated(2, 'Version') },
  KVWrite: { key: text(1), isDelete: uint(2), value: bytes(3) },
  Version: { blockNum: uint(1), txNum: uint(2) },

  // Verbatim's own messages
  /** Further fields of a Consenter, which Fabric ignores. */
  ConsenterAdditions: {
    lastRestart: message(1001, 'Restart'),
    counter: message(1002, 'Counter'),
    addresses: message(1003, 'Addresses'),
    clientKey: text(1004),
  },
  /** The time is omitted in the block that contains the restart: there it is the block's own time. */
  Restart: { nonce: bytes(1), timeMs: uint(2) },
  Counter: { key: bytes(1), instance: bytes(2) },
  Addresses: { api: text(1), transport: text(2) },
  Spares: { spares: repeated(1, 'Spare') },
  Spare: { administrator: uint(1), identity: bytes(2) },
  Members: {
    members: repeated(1, 'Member'),
    channels: repeated(2, 'ListedChannel'),
    revision: bytes(3),
  },
  Member: { name: text(1), key: text(2), orderer: uint(3), ownChanges: uint(4) },
  ListedChannel: { name: text(1), genesis: bytes(2) },
  SignedCard: { card: bytes(1), signature: bytes(2) },
  Card: {
    name: text(1),
    memberKey: text(2),
    ordererKey: text(3),
    clientKey: text(4),
    addresses: bytes(5, 'Addresses'),
    counter: message(6, 'Counter'),
  },
  Terms: {
    nonce: bytes(1),
    createdMs: uint(2),
    expiresMs: uint(3),
    parts: repeated(4, 'TermsPart'),
  },
  TermsPart: { hash: bytes(1), content: bytes(2) },
  ChannelTerms: { channel: text(1), base: bytes(2), agreed: bytes(3), card: bytes(4) },
  Agreed: {
    seats: repeated(1, 'Seat'),
    writers: repeated(2),
    isForAnyone: uint(3),
    batchSize: bytes(4, 'BatchSize'),
    metadata: bytes(5),
    channels: repeated(6, 'ListedChannel'),
  },
  Seat: { orderer: uint(1), name: text(2), key: text(3), card: bytes(4), isWriter: uint(5) },
  RestartTerms: {
    expiresMs: uint(1),
    cards: repeated(2),
    channels: repeated(3, 'RestartBase'),
    nonce: bytes(4),
  },
  RestartBase: { history: text(1), challenges: text(2) },
  RestartPart: { channel: text(1), orderer: uint(2), statement: bytes(3), signature: bytes(4) },
  RestartStatement: { configs: repeated(1), newestHeader: bytes(2), losses: text(3) },
} as const;
