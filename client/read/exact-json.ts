/** Parses JSON with the data of applications. `JSON.parse` alone would silently round its long numbers. */

const token = /\\.|"|-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?/g;

/** Like `JSON.parse`, but a number that JavaScript would change becomes a string with the digits as they were written. */
export function parseExactJson(text: string): unknown {
  // The original is parsed first, because quotes could turn invalid JSON into valid JSON.
  const value: unknown = JSON.parse(text);
  let isInString = false;
  const quoted = text.replace(token, (match) => {
    if (match === '"') isInString = !isInString;
    return isInString || match === '"' || isExact(match) ? match : `"${match}"`;
  });
  return quoted.length === text.length ? value : JSON.parse(quoted);
}

function isExact(literal: string): boolean {
  const number = Number(literal);
  if (!/[.eE]/.test(literal)) return Number.isSafeInteger(number);
  if (!Number.isFinite(number)) return false;
  // Programs print a floating-point number either with the fewest digits that identify it, or with 17.
  return [String(number), number.toPrecision(17)].map(digitsOf).includes(digitsOf(literal));
}

/** The significant digits, without sign, point and exponent. */
const digitsOf = (literal: string): string =>
  /[1-9](?:\d*[1-9])?/.exec(literal.replace(/\.|[eE].*/g, ''))?.[0] ?? '';
