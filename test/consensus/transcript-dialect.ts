/** What a transcript needs to know about a protocol. Each command `cluster` creates one. */
import type { CounterAnswer, CounterCall } from '../../counter/interface.ts';
import type { ReplicaConfig } from '../../orderer/consensus/config.ts';
import type { Effect } from '../../orderer/consensus/effect.ts';
import type { Protocol, Tagged } from '../../orderer/consensus/interface.ts';
import type { SharedMessage } from '../../orderer/consensus/shared/message.ts';
import type { SharedState } from '../../orderer/consensus/shared/state.ts';
import type { Reference, ReplicaId } from '../../orderer/consensus/types.ts';

export interface Dialect<State extends SharedState = SharedState, Message = Tagged, Record = Tagged>
  extends Pick<Protocol<State, Message, Record>, 'step' | 'records'> {
  restore(config: ReplicaConfig, records: readonly Record[]): State;
  /** `b/7` is batch 7 of replica 1. */
  reference(name: string): Reference;
  /** Undefined for a message that transcripts do not show. */
  describe(message: Message, from: ReplicaId): string | undefined;
  describeRecord(record: Record): string;
  /** The message that the command `send` forges. */
  parseMessage(text: string, from: ReplicaId): Message;
  /** Lets the replica request the next view, as if a quorum suspected. */
  leave(state: State): readonly Effect<Message, Record>[];
  /** `isForged`: the core of the signer would not take the message, so it is only sent. */
  sign(signer: ReplicaId, message: Message): { message: Message; isForged?: boolean };
  /** Calls a trusted counter. `text` describes the call. */
  callCounter?(replica: ReplicaId, call: CounterCall): { answer: CounterAnswer; text: string };
  /** Runs a command of this protocol, and returns its output. Undefined if it has no such command. */
  run(verb: string, words: readonly string[]): readonly string[] | undefined;
}

export function describeShared(message: SharedMessage): string | undefined {
  switch (message.kind) {
    case 'checkpoint':
      return `checkpoint ${message.sequence}`;
    case 'stable-checkpoint':
      return `stable-checkpoint ${message.certificate.sequence}`;
    case 'status': {
      // Frequent, so only suspicions are shown.
      const { view, requestedView, suspectedView } = message;
      if (requestedView > view) return undefined;
      return suspectedView >= view ? `status: suspects view ${view}` : undefined;
    }
  }
}
