/**
 * PBFT in transcripts. It adds these commands to those of `transcript-player.ts`:
 *
 *   send 0 → 2: prepare 0/1 [b/1]   sends a forged message; `view-change 1: P nothing; Q 0/1 [b/1]`
 *   claim 3 prepared 2/1 [b/1]      replica 3 forges P and Q in its next view-changes; `claim 3 nothing`
 *   choose 1 null                   replica 1 forges the choices of its next new-views
 */
import type { ReplicaConfig } from '../../orderer/consensus/config.ts';
import type {
  CoreRecord,
  Effect,
  Message,
  NewView,
  ViewChange,
} from '../../orderer/consensus/pbft/message.ts';
import { pbft } from '../../orderer/consensus/pbft/pbft.ts';
import { restore } from '../../orderer/consensus/pbft/restore.ts';
import type { Replica } from '../../orderer/consensus/pbft/state.ts';
import { step } from '../../orderer/consensus/pbft/step.ts';
import { startViewChange } from '../../orderer/consensus/pbft/view-change.ts';
import type { ReplicaId } from '../../orderer/consensus/types.ts';
import { genesisCertificate } from './core-simulation/simulated-chain.ts';
import type { SignedMessage } from './core-simulation/simulated-crypto.ts';
import { describe, describeRecord, parseEntries, parseMessage } from './pbft-text.ts';
import { digests, reference } from './readable-digests.ts';
import type { Dialect } from './transcript-dialect.ts';

export class PbftDialect implements Dialect<Replica, Message, CoreRecord> {
  readonly step = step;
  readonly records = pbft.records;
  readonly reference = reference;
  readonly describe = describe;
  readonly describeRecord = describeRecord;
  readonly #forgedClaims = new Map<ReplicaId, string>();
  readonly #forgedChoices = new Map<ReplicaId, string>();

  restore(config: ReplicaConfig, records: readonly CoreRecord[]): Replica {
    return restore({ ...config, digests }, records, { certificate: genesisCertificate });
  }

  parseMessage(text: string, from: ReplicaId): Message {
    return parseMessage(text, from, genesisCertificate);
  }

  leave(state: Replica): readonly Effect[] {
    const effects: Effect[] = [];
    startViewChange(state, state.requestedView + 1, effects);
    return effects;
  }

  run(verb: string, words: readonly string[]): readonly string[] | undefined {
    if (verb === 'claim') this.#forgedClaims.set(Number(words[0]), words.slice(2).join(' '));
    else if (verb === 'choose') this.#forgedChoices.set(Number(words[0]), words.slice(1).join(' '));
    else return undefined;
    return [];
  }

  sign(signer: ReplicaId, message: SignedMessage): { message: Message; isForged: boolean } {
    const forged = this.#forge(signer, message);
    const signed = { ...(forged ?? message), proof: 'signed' };
    return { message: signed, isForged: forged?.kind === 'new-view' };
  }

  #forge(id: ReplicaId, message: Message): ViewChange | NewView | undefined {
    const [claim, choice] = [this.#forgedClaims.get(id), this.#forgedChoices.get(id)];
    if (message.kind === 'view-change' && claim !== undefined) {
      const entries = parseEntries(claim);
      return { ...message, prepared: entries, prePrepared: entries };
    }
    if (message.kind !== 'new-view' || choice === undefined) return undefined;
    const choices = message.choices.map(({ sequence }) => ({
      sequence,
      digest: `${sequence} ${choice}`,
    }));
    return { ...message, choices };
  }
}
