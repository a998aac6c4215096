/** The numbers of the protobuf fields that a peer's clients and chaincodes use, and orderers do not. */
export const peerProto = {
  ChannelHeader: { extension: 7 },
  ChaincodeHeaderExtension: { chaincodeId: 2 },
  ChaincodeID: { name: 2 },
  ChaincodeInput: { args: 1 },
  ChaincodeSpec: { chaincodeId: 2, input: 3 },
  ChaincodeInvocationSpec: { chaincodeSpec: 1 },
  ChaincodeProposalPayload: { input: 1 },

  EndorseRequest: { transactionId: 1, channelId: 2, proposedTransaction: 3 },
  EndorseResponse: { preparedTransaction: 1 },
  SubmitRequest: { transactionId: 1, channelId: 2, preparedTransaction: 3 },
  CommitStatusRequest: { transactionId: 1, channelId: 2, identity: 3 },
  CommitStatusResponse: { result: 1, blockNumber: 2 },

  ChaincodeMessage: { type: 1, payload: 3, txid: 4, channelId: 7 },
  PutState: { key: 1, value: 2 },
  Response: { status: 1 },
} as const;
