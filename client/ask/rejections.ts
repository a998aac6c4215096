/** Builds one rejection from those of several orderers, so that a liar chooses neither its code nor any of its members. */
import type { ProblemJson } from '../../api/formats/json-types.ts';
import { isBlockNumber } from '../arguments.ts';
import { isRejection, ProblemError } from '../transport/request.ts';

/** Equal for the rejections of correct orderers that have the same blocks. */
function verdictOf({ status, code, id, block }: ProblemJson): string {
  const place = block === undefined ? [] : [Object(block).number, Object(block).index];
  return JSON.stringify([status, code, id, ...place]);
}

/** The largest group of problems with the same verdict. */
export function findSameProblems(problems: readonly ProblemJson[]): ProblemJson[] {
  const groups = new Map<string, ProblemJson[]>();
  for (const problem of problems)
    groups.set(verdictOf(problem), [...(groups.get(verdictOf(problem)) ?? []), problem]);
  return [...groups.values()].sort((a, b) => b.length - a.length)[0] ?? [];
}

export const rejectionsIn = (errors: Iterable<unknown>): ProblemJson[] =>
  [...errors].filter(isRejection).map(({ problem }) => problem);

/** The value that at least `count` of these have, compared as JSON. */
export function findAgreed<T>(values: readonly T[], count: number): T | undefined {
  const texts = values.map((value) => JSON.stringify(value));
  return values.find((_, row) => texts.filter((text) => text === texts[row]).length >= count);
}

/** The problem that `count` orderers share, with the members on which as many agree. */
export function confirmProblem(problems: readonly ProblemJson[], count: number) {
  const same = findSameProblems(problems);
  if (same.length < count) return undefined;
  const valuesOf = (name: string) => same.map((problem) => problem[name]);
  const names = new Set(same.flatMap((problem) => Object.keys(problem)));
  const members = new Map([...names].map((name) => [name, findAgreed(valuesOf(name), count)]));
  const { code, block } = same[0]!;
  if (block !== undefined && members.get('block') === undefined)
    members.set('block', { number: Object(block).number, index: Object(block).index });
  // Correct orderers differ in these. The result says that `count` of them have searched the blocks from there on.
  for (const name of ['oldest', 'height']) {
    const numbers = valuesOf(name).map((value) => (isBlockNumber(value) ? Number(value) : 0));
    const number = numbers.sort((a, b) => a - b)[count - 1];
    members.set(name, members.get(name) ?? (number ? String(number) : undefined));
  }
  const details = [...new Set(valuesOf('detail').map((detail) => JSON.stringify(detail)))];
  const detail = `The orderers reject the request, and say: ${details.join(' or ')}`;
  const agreed = Object.fromEntries([...members].filter(([, value]) => value !== undefined));
  return { type: `/problems/${code}`, title: code, detail, instance: '', ...agreed } as ProblemJson;
}

/** The rejection that `count` of these errors share. */
export function confirmRejection(errors: readonly unknown[], count: number) {
  const problem = confirmProblem(rejectionsIn(errors), count);
  const pausesMs = errors.filter(isRejection).map(({ retryAfterMs }) => retryAfterMs);
  return problem && new ProblemError(problem, findAgreed(pausesMs, count));
}
