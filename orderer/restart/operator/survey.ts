/**
 * Asks all orderers of a channel once where their chains end, and finds out who they are and which chain a restart
 * continues. A single intact orderer may have the newest blocks, so a height counts by its certificate, and not by
 * the number of orderers that name it.
 */
import type { RestartStateJson } from '../../../api/formats/json-types.ts';
import { attempt } from '../../../base/attempt.ts';
import { fromBase64, toHex } from '../../../base/text.ts';
import {
  ConfigTree,
  lastConfigOf,
  readBlock,
  type VerifiedConfig,
} from '../../../client/light/configs.ts';
import { requireValid, VerificationError } from '../../../client/light/source.ts';
import { empty } from '../../../ledger/protobuf.ts';
import { auditBlock } from '../../../ledger/verify/audit.ts';
import { textOf } from '../restart-plan.ts';
import type { Step } from '../steps.ts';
import { ChainChoice } from './choose-chain.ts';
import type { Contact, Reply } from './contact.ts';
import type { ChainEnd, ChannelSurvey, Member, SurveyOptions } from './survey-types.ts';

/** What one address has answered. `end` is undefined if the chain that it shows is invalid. */
type Found = Pick<Member, 'state' | 'end'> & {
  contact: Contact;
  isSigned: boolean;
  /** True if all its answers are signed with the key that this config has for the number that it claims. */
  isIn(config: VerifiedConfig): boolean;
};

/** A liar could serve true config blocks slowly. */
const chainTimeoutMs = 300_000;

export class Surveyor {
  readonly options: SurveyOptions;
  readonly #contacts: readonly Contact[];
  readonly choice: ChainChoice;
  readonly #configs: ConfigTree;
  /** Those that the last survey has verified. An orderer that names one of them need not show it again. */
  #ends: readonly ChainEnd[] = [];

  constructor(options: SurveyOptions, contacts: readonly Contact[]) {
    this.options = options;
    this.#contacts = contacts;
    this.choice = new ChainChoice(options);
    this.#configs = new ConfigTree(options.crypto, options.root);
  }

  async survey(): Promise<ChannelSurvey> {
    const { root, lost } = this.options;
    const problems: string[] = [];
    const answers = this.#contacts.map((contact) =>
      this.#examine(contact).catch(({ message }: Error) => {
        problems.push(`${contact.line.address}: ${textOf(message)}`);
        return [];
      }),
    );
    const found = (await Promise.all(answers))
      .flat()
      .filter(({ state }) => !lost.includes(state.consenter));
    // If no orderer signs, they have an earlier version, or this command lacks the role operator. They then count by
    // their addresses. With `hardened` their reports are still refused, so the restart needs `--accept-loss`.
    if (!found.some(({ isSigned }) => isSigned)) for (const each of found) each.isIn = () => true;
    this.#ends = found.flatMap(({ end }) => end ?? []);
    // The chain of an intact orderer may have removed it, while the backups of the others still list it.
    const isListedByOthers = ({ isSigned, isIn }: Found) =>
      isSigned && this.#ends.some(({ config }) => isIn(config));
    // One number may come twice: under an old config, a liar may have the key of another consenter, or need none.
    const shown = found.flatMap((each) => {
      const [id, { contact, end, isIn }] = [each.state.consenter, each];
      if (end === undefined) return [];
      const isProved = isIn(end.config) || isListedByOthers(each);
      return isProved ? { id, contact, ...end } : [];
    });
    const holders = this.choice.choose(shown);
    const end = holders[0] ?? endAt(root);
    // The config at the end of the chosen chain says who must take part.
    const [members, missing]: [Member[], number[]] = [[], []];
    for (const { id } of end.config.consenters) {
      const own = found.filter(({ state, isIn }) => state.consenter === id && isIn(end.config));
      const signed = own.filter(({ isSigned }) => isSigned);
      if (own.length > 0) members.push(toMember(id, signed.length > 0 ? signed : own, end.config));
      else if (!lost.includes(id)) missing.push(id);
    }
    for (const { contact, state } of found.filter(({ state }) => missing.includes(state.consenter)))
      problems.push(
        `${contact.line.address}: it does not prove that it has the key of consenter ${state.consenter}`,
      );
    const followers = found.filter(({ state }) => state.consenter === 0);
    for (const { contact, state } of followers) contact.bind(state);
    return {
      ...end,
      members,
      holders,
      missing,
      problems,
      followers: followers.map(({ contact }) => contact),
    };
  }

  async #examine(contact: Contact): Promise<Found> {
    const { runtime, genesis } = this.options;
    const proofs: Reply['isFrom'][] = [];
    const deadlineMs = runtime.now() + chainTimeoutMs;
    const ask = async (step: Step) => {
      const reply = await contact.ask(step);
      if ((reply.genesis ?? genesis) !== genesis) throw new Error('it has another block 0');
      // A refusal counts as silence, and not as an invalid chain: an intact orderer may have one damaged block.
      if (reply.why !== undefined) throw new Error(textOf(reply.why));
      if (runtime.now() > deadlineMs) throw new Error('it shows its chain too slowly');
      proofs.push(reply.isFrom);
      return reply;
    };
    const { state, isSigned } = await ask({ kind: 'state' });
    if (!isState(state)) throw new Error('its answer is malformed');
    const end =
      this.#ends.find(({ height, tip }) => height === state.height && tip === state.tip) ??
      (await this.#verifyEnd(state, ask).catch((error) => {
        if (error instanceof VerificationError) return undefined;
        throw error;
      }));
    // Each answer must be proved. Otherwise a liar that relays them could make a true height look false.
    const isIn = (config: VerifiedConfig) =>
      proofs.every((isFrom) => isFrom(config, state.consenter));
    return { contact, state, end, isSigned, isIn };
  }

  /** A liar that had the administrator sign a successor of an older block could fork the chain with it later. */
  async #verifyEnd({ height }: RestartStateJson, ask: (step: Step) => Promise<Reply>) {
    const read = async (step: Step) => {
      const { blocks } = await ask(step);
      return attempt(() => blocks?.map((block) => fromBase64(block) ?? empty));
    };
    const source = {
      blocks: async (number: number) => (await read({ kind: 'block', number })) ?? [],
      configs: (number: number) => read({ kind: 'configs', number }),
    };
    const { signal } = new AbortController();
    const newestBlock = await readBlock(source, height - 1, signal);
    const config = await this.#configs.read(source, lastConfigOf(newestBlock) ?? 0, signal);
    if (config.block === height - 1) return endAt(config);
    const { head } = requireValid(auditBlock(this.options.crypto, config, newestBlock));
    return { height: head.height, tip: toHex(head.tip), newestBlock, config };
  }
}

const endAt = (config: VerifiedConfig): ChainEnd => ({
  height: config.block + 1,
  tip: toHex(config.hash),
  newestBlock: config.bytes,
  config,
});

const isState = (state: RestartStateJson | undefined): state is RestartStateJson =>
  [state?.consenter, state?.serial, state?.height, state?.seenHeight].every(Number.isSafeInteger) &&
  [state?.tip, state?.challenge].every((text) => typeof text === 'string' && text.length <= 200);

/** A liar may relay the answers of this consenter at a second address, and fall silent there. So each is tried. */
function toMember(id: number, found: readonly Found[], config: VerifiedConfig): Member {
  for (const { contact, state } of found) contact.bind(state);
  const ask = async (step: Step) => {
    let failure = new Error('the answer is not signed by that consenter');
    for (const { contact } of found) {
      const reply = await contact.ask(step).catch((error: Error) => {
        failure = error;
        return undefined;
      });
      if (reply?.isFrom(config, id)) return reply;
    }
    throw failure;
  };
  const { contact, state, end } = found[0]!;
  return { id, ask, address: contact.line.address, state, end };
}
