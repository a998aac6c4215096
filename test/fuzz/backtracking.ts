/**
 * Counts the steps that a backtracking engine, such as that of V8, takes for a regular expression. V8
 * does not show its own. Back references and lookbehinds are taken to match the empty text.
 */

type Node =
  | { readonly kind: 'character'; readonly pattern: RegExp }
  | { readonly kind: 'assertion'; readonly text: string }
  | { readonly kind: 'group' | 'ahead' | 'notAhead'; readonly options: readonly Node[][] }
  | { readonly kind: 'repeat'; readonly node: Node; min: number; max: number; isLazy: boolean };

/** Each state names its successors, the preferred one first. */
type State = { readonly node?: Node; readonly inner?: State; next: State[] };

const { exec } = RegExp.prototype;
const token =
  /\(\?(?:<?[=!]|:|<\w+>)|\[(?:\\.|[^\]\\])*\]|\\(?:[pPu]\{[^}]*\}|u\w{4}|x\w\w|.)|(?:[*+?]|\{\d+,?\d*\})\??|./gsy;
const quantifier = /^(?:([*+?])|\{(\d+)(,?)(\d*)\})(\?)?$/;
const matched: State = { next: [] };

/** The parts of a pattern: characters, classes, brackets and quantifiers. */
export function tokensOf(source: string): string[] {
  const tokens: string[] = [];
  token.lastIndex = 0;
  for (let match = exec.call(token, source); match !== null; match = exec.call(token, source))
    tokens.push(match[0]);
  return tokens;
}

/** Reads alternatives up to the closing bracket. `tokens`: the next one last. */
function parse(tokens: string[], flags: string): Node[][] {
  const options: Node[][] = [[]];
  for (let text = tokens.pop(); text !== undefined && text !== ')'; text = tokens.pop()) {
    const nodes = options.at(-1) as Node[];
    const [, sign, from, comma, to, lazy] = exec.call(quantifier, text) ?? [];
    if (text === '|') options.push([]);
    else if (sign !== undefined || from !== undefined) {
      const min = Number(from ?? sign === '+');
      const max = sign === '?' ? 1 : comma === '' ? min : Number(to || Number.POSITIVE_INFINITY);
      nodes.push({ kind: 'repeat', node: nodes.pop() as Node, min, max, isLazy: lazy === '?' });
    } else if (text.startsWith('(')) {
      const kind = text === '(?=' ? 'ahead' : text === '(?!' ? 'notAhead' : 'group';
      const inner = parse(tokens, flags);
      if (text !== '(?<=' && text !== '(?<!') nodes.push({ kind, options: inner });
    } else if (exec.call(/^(?:[$^]|\\[bB1-9])$/, text)) nodes.push({ kind: 'assertion', text });
    else nodes.push({ kind: 'character', pattern: new RegExp(text, flags) });
  }
  return options;
}

function compile(node: Node, next: State): State {
  if (node.kind === 'character' || node.kind === 'assertion') return { node, next: [next] };
  if (node.kind !== 'repeat') {
    const end = node.kind === 'group' ? next : matched;
    const inner = {
      next: node.options.map((nodes) => nodes.reduceRight((to, each) => compile(each, to), end)),
    };
    return node.kind === 'group' ? inner : { node, inner, next: [next] };
  }
  const choose = (again: State): State[] => (node.isLazy ? [next, again] : [again, next]);
  let state = next;
  if (node.max === Number.POSITIVE_INFINITY) {
    state = { next: [] };
    state.next = choose(compile(node.node, state));
  } else {
    for (let count = node.min; count < node.max; count++)
      state = { next: choose(compile(node.node, state)) };
  }
  for (let count = 0; count < node.min; count++) state = compile(node.node, state);
  return state;
}

const programs = new Map<string, State>();

/** The steps of one search in `text` from the offset `from` on. Counting stops at `stepsMax`. */
export function countSteps(pattern: RegExp, text: string, from: number, stepsMax: number): number {
  const { source, flags, multiline, sticky } = pattern;
  const key = `${flags}/${source}`;
  if (!programs.has(key)) {
    const characterFlags = [...flags].filter((flag) => 'isu'.includes(flag)).join('');
    const options = parse(tokensOf(source).reverse(), characterFlags);
    programs.set(key, compile({ kind: 'group', options }, matched));
  }
  let steps = 0;
  const isBoundary = (character: string | undefined): boolean =>
    character === undefined || (multiline && (character === '\n' || character === '\r'));
  const passes = ({ node, inner }: State, at: number): boolean => {
    if (node?.kind === 'character')
      return at < text.length && exec.call(node.pattern, text[at] as string) !== null;
    if (node?.kind === 'assertion')
      return node.text === '^'
        ? isBoundary(text[at - 1])
        : node.text !== '$' || isBoundary(text[at]);
    return inner === undefined || matches(inner, at) === (node?.kind === 'ahead');
  };
  const matches = (start: State, startAt: number): boolean => {
    const [states, offsets] = [[start], [startAt]];
    for (let state = states.pop(); state !== undefined && steps < stepsMax; state = states.pop()) {
      const at = offsets.pop() as number;
      if (state === matched) return true;
      steps++;
      if (!passes(state, at)) continue;
      for (let index = state.next.length - 1; index >= 0; index--) {
        states.push(state.next[index] as State);
        offsets.push(state.node?.kind === 'character' ? at + 1 : at);
      }
    }
    return false;
  };
  const program = programs.get(key) as State;
  for (let at = from; at <= text.length && steps < stepsMax; at++)
    if (matches(program, at) || sticky) break;
  return steps;
}
