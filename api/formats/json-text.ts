/** Says whether the text of a transaction counts as JSON. Orderers and clients must agree on that. */

/** Many parsers reject deeper values, and would lose a whole list because of one transaction. */
const jsonDepthMax = 64;

export type JsonData =
  /** `text`: without a byte order mark. */
  | { readonly kind: 'json'; readonly text: string; readonly value: unknown }
  /** `defect` completes a sentence about the data. `cause` is the message of the parser. */
  | { readonly kind: 'invalid'; readonly defect: string; readonly cause?: string };

export function checkJsonText(data: string): JsonData {
  const text = data.replace(/^\ufeff/, '');
  if (isDeeperThan(text, jsonDepthMax))
    return { kind: 'invalid', defect: `is nested more than ${jsonDepthMax} levels deep` };
  try {
    return { kind: 'json', text, value: JSON.parse(text) };
  } catch (error) {
    return { kind: 'invalid', defect: 'is not JSON', cause: (error as Error).message };
  }
}

function isDeeperThan(json: string, depthMax: number): boolean {
  if (countUpTo(json, '[', depthMax) + countUpTo(json, '{', depthMax) < depthMax) return false;
  let depth = 0;
  let isInString = false;
  for (let at = 0; at < json.length && depth <= depthMax; at++) {
    const character = json[at];
    if (character === '"') isInString = !isInString;
    else if (isInString) at += character === '\\' ? 1 : 0;
    else if (character === '[' || character === '{') depth++;
    else if (character === ']' || character === '}') depth--;
  }
  return depth > depthMax;
}

/** Most values have too few brackets to be deep, which a search shows much faster than a loop over their characters. */
function countUpTo(text: string, character: string, countMax: number): number {
  let count = 0;
  for (let at = text.indexOf(character); at >= 0 && count < countMax; count++)
    at = text.indexOf(character, at + 1);
  return count;
}
