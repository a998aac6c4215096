/** What commands say about a channel that lacks the setting `strictBlocks`. */

/** How the setting is switched on in a REST network. `channel`: a further channel. */
export const restRemedy = (channel?: string): string =>
  `\`verbatim network settings${channel ? ` --channel ${channel}` : ''} strictBlocks=true\``;

export const fabricRemedy = '`verbatim fabric orderer strict-blocks true`';

export const describeMissingStrictBlocks = (remedy: string): string =>
  `The channel lacks the setting strictBlocks. So a faulty orderer can have an old transaction ordered again, or pass off blocks of another chain with the same keys and name. When all orderers are upgraded and running, switch it on with ${remedy}.`;

/** `height` is absent if the orderer did not respond, and `strictBlocks` if it runs an earlier version. */
type Report = {
  readonly id?: number;
  readonly height?: number | string | undefined;
  readonly strictBlocks?: boolean | undefined;
};

/** A sentence if one of the highest orderers lacks the setting. A lower one may have an earlier config. */
export function strictBlocksNotes(reports: readonly Report[], remedy: string): string[] {
  const responses = reports.filter(({ height }) => height !== undefined);
  const highest = Math.max(...responses.map(({ height }) => Number(height)));
  const isMissing = responses.some(
    ({ height, strictBlocks }) => Number(height) === highest && strictBlocks !== true,
  );
  return isMissing ? [describeMissingStrictBlocks(remedy)] : [];
}
