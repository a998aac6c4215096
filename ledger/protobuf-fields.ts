/**
 * The numbers of the protobuf fields that are read or written one by one, under the names of Fabric's
 * `.proto` files; `protobuf-layouts.ts` has the others. A test compares both with
 * `@hyperledger/fabric-protos`. The generated code of that package is not used, because it writes maps
 * in the order of insertion, and what orderers encode must have one form. Fields that Verbatim adds to
 * Fabric's messages have numbers from 1001, and are defined in the files that use them.
 */
export const proto = {
  // Envelopes and blocks (package common)
  Envelope: { payload: 1, signature: 2 },
  Payload: { header: 1, data: 2 },
  Header: { channelHeader: 1, signatureHeader: 2 },
  ChannelHeader: {
    type: 1,
    version: 2,
    timestamp: 3,
    channelId: 4,
    txId: 5,
    epoch: 6,
    tlsCertHash: 8,
  },
  SignatureHeader: { creator: 1, nonce: 2 },
  Block: { header: 1, data: 2, metadata: 3 },
  BlockHeader: { number: 1, previousHash: 2, dataHash: 3 },
  BlockData: { data: 1 },
  BlockMetadata: { metadata: 1 },
  Metadata: { value: 1, signatures: 2 },
  MetadataSignature: { signatureHeader: 1, signature: 2, identifierHeader: 3 },
  IdentifierHeader: { identifier: 1, nonce: 2 },
  OrdererBlockMetadata: { lastConfig: 1, consenterMetadata: 2 },
  LastConfig: { index: 1 },

  // Configs and policies (package common)
  ConfigEnvelope: { config: 1, lastUpdate: 2 },

  SignaturePolicy: { signedBy: 1, nOutOf: 2 },
  NOutOf: { n: 1, rules: 2 },

  // Organisations and identities (package msp)
  SerializedIdentity: { mspid: 1, idBytes: 2 },

  MSPRole: { mspIdentifier: 1, role: 2 },
  OrganizationUnit: { organizationalUnitIdentifier: 2, certifiersIdentifier: 3 },
  MSPIdentityAnonymity: { anonymityType: 1 },
  CombinedPrincipal: { principals: 1 },

  // The ordering service (package orderer)
  BroadcastResponse: { status: 1, info: 2 },
  DeliverResponse: { status: 1, block: 2 },
  SeekInfo: { start: 1, stop: 2, behavior: 3, errorResponse: 4, contentType: 5 },
  SeekPosition: { newest: 1, oldest: 2, specified: 3, nextCommit: 4 },
  SeekSpecified: { number: 1 },

  // Protobuf and gRPC themselves
  MapEntry: { key: 1, value: 2 },
  Timestamp: { seconds: 1, nanos: 2 },
  HealthCheckRequest: { service: 1 },
  HealthCheckResponse: { status: 1 },

  // Verbatim's own messages
  ConsenterMetadata: { version: 1, sequence: 2, timeMs: 3 },
} as const;
