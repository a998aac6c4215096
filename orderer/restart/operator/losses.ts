/** Tells the operator what a restart keeps and what it would lose, for REST and for Fabric. */

import { Failure } from '../../../base/failure.ts';
import { escapeText } from '../../../base/terminal-text.ts';
import { toHex } from '../../../base/text.ts';
import { headerHash, parseBlock } from '../../../ledger/block.ts';
import { nodeCrypto } from '../../../ledger/crypto/node.ts';
import { computeEnvelopeId } from '../../../ledger/envelope.ts';
import type { Loss } from '../choose-blocks.ts';
import type { RestartPlan } from '../restart-plan.ts';

/** Limits the lines about one loss. A dry run prints all of them. */
const linesMax = 50;

/** One line for the kept blocks, and some for each loss. Empty if the journals have nothing to add. */
export function describePlan(
  channel: string,
  { kept, losses, disregarded }: RestartPlan,
  isDryRun: boolean,
): string[] {
  const [first, last] = [kept[0], kept.at(-1)].map(
    (block) => block && parseBlock(block)?.header.number,
  );
  const blocks = first === last ? `block ${first}` : `the blocks ${first} to ${last}`;
  const keptLine = `Channel "${channel}": the chain restart keeps ${blocks}, which only journals have.`;
  const lossLines = [...losses, ...disregarded].flatMap((loss) => {
    const [heading, ...lines] = describeLoss(channel, loss);
    const note = losses.includes(loss)
      ? ''
      : ' Nothing proves this claim, so the chain restart goes on.';
    const omitted = isDryRun ? 0 : Math.max(0, lines.length - linesMax);
    const rest = omitted > 0 ? [`  … and ${omitted} more lines, which --dry-run shows`] : [];
    return [heading + note, ...lines.slice(0, lines.length - omitted), ...rest];
  });
  // Most of the text comes from orderers, so it may contain control characters.
  return [...(kept.length > 0 ? [keptLine] : []), ...lossLines.map(escapeText)];
}

function describeLoss(channel: string, { id, why, blocks, transactions }: Loss): string[] {
  const source = id === undefined ? 'an earlier operator' : `consenter ${id}`;
  if (blocks.length === 0) {
    return [
      `Channel "${channel}": what ${source} has answered cannot be verified: ${why}.`,
      ...transactions.map((each) => `  transaction ${each} may be lost, or get another place`),
    ];
  }
  const heading = `Channel "${channel}": these blocks of ${source} may have been answered, and would be lost: ${why}.`;
  return [heading, ...blocks.flatMap(describeBlock)];
}

function describeBlock(bytes: Uint8Array): string[] {
  const { sha256 } = nodeCrypto;
  const block = parseBlock(bytes);
  if (block === undefined) return ['  a malformed block'];
  return [
    `  block ${block.header.number}, hash ${toHex(headerHash(sha256, block.header))}`,
    ...block.data.map(
      (envelope) => `    transaction ${toHex(computeEnvelopeId(sha256, envelope))}`,
    ),
  ];
}

/** `result`: what the orderers have not done, such as "stopped voting". */
export function refusalFailure(
  channel: string,
  result: string,
  refusals: readonly { readonly id: number; readonly why: string }[],
): Failure {
  const problem = `The chain restart of "${channel}" is unfinished: run the same command again. If an orderer keeps failing, stop it and name it as lost, which gives up the blocks that only it has.`;
  // The reasons come from orderers, so they may contain control characters.
  const lines = refusals.map(({ id, why }) =>
    escapeText(`Consenter ${id} has not ${result}: ${why}.`),
  );
  return new Failure('rejected', [problem, ...lines].join('\n'));
}

/** `hasChanged`: true if this command has carried out an earlier plan, or copied blocks, before it had to stop. */
export const describeChanges = (hasChanged: boolean): string =>
  hasChanged
    ? 'Orderers may have stopped voting or got certified blocks, and nothing else was changed.'
    : 'Nothing was changed.';

export function lossFailure(losses: readonly Loss[], hasChanged: boolean): Failure {
  const ids = new Set(losses.map(({ id }) => id));
  const flag = ['--accept-loss', ...(ids.has(undefined) ? [] : ids)].join(' ');
  return new Failure(
    'unverified',
    `The chain restart cannot keep all that may have been answered. ${describeChanges(hasChanged)} Remove the cause if that is possible (docs/backup.md, "Chain restart"), or go on with ${flag}.`,
  );
}
