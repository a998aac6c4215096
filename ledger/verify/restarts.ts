/**
 * Names the restarts on which a verdict rests. No orderer signs a restart, and it may replace all of them. So its
 * signers can make up a chain from there on, and whoever relies on that chain must know who they are.
 */
import type { Certificate } from '../certificate.ts';
import { votersOf } from '../config/administrators.ts';
import type { ChannelConfig } from '../config/config.ts';

export type OperatorRestart = {
  readonly block: number;
  /** The names of members or administrators. */
  readonly signers: readonly string[];
  /** The ids of the orderers that it has added, or given another key. */
  readonly newOrderers: readonly number[];
};

/** The restarts after the root of trust, oldest first. The list is absent if there is none. */
export type Restarted = { readonly restarts?: readonly OperatorRestart[] };

export const restartsOf = ({ restarts }: Restarted): Restarted => (restarts ? { restarts } : {});

/** The certificate must be valid. */
export function readRestart(
  before: ChannelConfig,
  after: ChannelConfig,
  { signatures }: Certificate,
): OperatorRestart {
  const signers = votersOf(before)
    .voters.filter(({ id }) => signatures.some(({ consenter }) => consenter === id))
    .map(({ name }) => name);
  const newOrderers = after.consenters
    .filter(({ identity }) => !before.consenters.some((each) => each.identity === identity))
    .map(({ id }) => id);
  return { block: after.block, signers, newOrderers };
}

export function describeRestart({ block, signers, newOrderers }: OperatorRestart): string {
  const keys = newOrderers.length > 0 ? ` Orderers with new keys: ${newOrderers.join(', ')}.` : '';
  return `This rests on the restart in block ${block}, signed by ${signers.join(', ')} and by no orderer.${keys}`;
}

export const describeRestarts = ({ restarts = [] }: Restarted): string[] =>
  restarts.map(describeRestart);

/** The restart that a result of `describeRestart` names; undefined for any other text. */
export function parseRestart(text: string): OperatorRestart | undefined {
  const [, block, signers, ids] =
    /^This rests on the restart in block (\d{1,15}), signed by ([\w ,-]+) and by no orderer\.(?: Orderers with new keys: ([\d, ]+)\.)?$/.exec(
      text,
    ) ?? [];
  if (signers === undefined) return undefined;
  const newOrderers = ids?.split(', ').map(Number) ?? [];
  return { block: Number(block), signers: signers.split(', '), newOrderers };
}
