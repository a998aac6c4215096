/**
 * The options of Fabric's BFT orderers (smartbft.Options), in the consensus metadata of a channel.
 * This orderer has settings of its own, but Fabric's orderers must be able to continue the channel.
 */
import { proto } from '../protobuf-fields.ts';
import { readDuration } from './duration.ts';
import { ConfigError, inContext, Message } from './message.ts';

/** The fields whose values must be above 0, under the names in Fabric's errors. */
const counts = {
  RequestBatchMaxCount: proto.BftOptions.requestBatchMaxCount,
  RequestBatchMaxBytes: proto.BftOptions.requestBatchMaxBytes,
  IncomingMessageBufferSize: proto.BftOptions.incomingMessageBufferSize,
  RequestPoolSize: proto.BftOptions.requestPoolSize,
  LeaderHeartbeatCount: proto.BftOptions.leaderHeartbeatCount,
} as const;
const durations = {
  RequestBatchMaxInterval: proto.BftOptions.requestBatchMaxInterval,
  RequestForwardTimeout: proto.BftOptions.requestForwardTimeout,
  RequestComplainTimeout: proto.BftOptions.requestComplainTimeout,
  RequestAutoRemoveTimeout: proto.BftOptions.requestAutoRemoveTimeout,
  ViewChangeResendInterval: proto.BftOptions.viewChangeResendInterval,
  ViewChangeTimeout: proto.BftOptions.viewChangeTimeout,
  LeaderHeartbeatTimeout: proto.BftOptions.leaderHeartbeatTimeout,
  CollectTimeout: proto.BftOptions.collectTimeout,
} as const;
const { requestMaxBytes, syncOnStart, speedUpViewChange, decisionsPerLeader } = proto.BftOptions;
/** Any value of these is valid. */
const others = [requestMaxBytes, syncOnStart, speedUpViewChange, decisionsPerLeader];

export type BftOptions = Readonly<Record<keyof typeof counts, number>> &
  Readonly<Record<keyof typeof durations, string>> & { readonly hasLeaderRotation: boolean };

/** Throws if the message is malformed. */
export function readBftOptions(metadata: Uint8Array): BftOptions {
  const message = new Message(metadata);
  for (const number of others) message.uint(number);
  const read = <Name extends string, Value>(
    fields: Readonly<Record<Name, number>>,
    readField: (number: number) => Value,
  ) => {
    const values = Object.entries<number>(fields).map(([name, number]) => [
      name,
      readField(number),
    ]);
    return Object.fromEntries(values) as Record<Name, Value>;
  };
  return {
    ...read(counts, (number) => message.uint(number)),
    ...read(durations, (number) => message.text(number)),
    hasLeaderRotation: message.int32(proto.BftOptions.leaderRotation) === 2,
  };
}

/** Throws in Fabric's words if a Fabric orderer would not start with these options. */
export function checkBftOptions(options: BftOptions): void {
  const names = Object.keys(durations) as (keyof typeof durations)[];
  const parsed = Object.fromEntries(
    names.map((name) => [
      name,
      inContext(`bad config metadata option ${name}`, () => readDuration(options[name])),
    ]),
  ) as Record<keyof typeof durations, bigint>;
  inContext('config validation failed', () => {
    const values = { ...options, ...parsed };
    for (const name of [...(Object.keys(counts) as (keyof typeof counts)[]), ...names]) {
      if (values[name] <= 0) throw new ConfigError(`${name} should be greater than zero`);
    }
    for (const [smaller, larger] of [
      ['RequestBatchMaxCount', 'RequestBatchMaxBytes'],
      ['RequestForwardTimeout', 'RequestComplainTimeout'],
      ['RequestComplainTimeout', 'RequestAutoRemoveTimeout'],
      ['ViewChangeResendInterval', 'ViewChangeTimeout'],
    ] as const) {
      if (values[smaller] > values[larger]) {
        throw new ConfigError(`${smaller} is bigger than ${larger}`);
      }
    }
  });
}
