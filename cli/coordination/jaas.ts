/**
 * Reads the users of SASL from the JAAS file of a ZooKeeper server. Errors name a line and never a
 * token, which may be a password.
 *
 *     Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_kafka="secret"; };
 */

export type JaasUsers = ReadonlyMap<string, string>;

type Token = {
  readonly kind: 'word' | 'string' | '{' | '}' | ';' | '=';
  readonly text: string;
  readonly line: number;
};

const sectionName = 'Server';
const userPrefix = 'user_';

const tokenPattern =
  /\s+|\/\/.*|\/\*[\s\S]*?\*\/|([{};=])|"((?:[^"\\\n]|\\.)*)"|'((?:[^'\\\n]|\\.)*)'|([^\s{};="'/]+)/y;

const escapes: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
};

/** As Java's StreamTokenizer does. */
const resolveEscapes = (text: string): string =>
  text.replace(/\\(?:([0-3][0-7]{2}|[0-7]{1,2})|(.))/g, (_, octal, character) =>
    octal ? String.fromCharCode(Number.parseInt(octal, 8)) : (escapes[character] ?? character),
  );

function tokenize(text: string): Token[] {
  const tokens: Token[] = [];
  let line = 1;
  for (let at = 0; at < text.length; at = tokenPattern.lastIndex) {
    tokenPattern.lastIndex = at;
    const [all, sign, doubleQuoted, singleQuoted, word] = tokenPattern.exec(text) ?? [];
    if (all === undefined)
      throw new Error(`line ${line}: a string or comment does not end, or a value lacks quotes`);
    const quoted = doubleQuoted ?? singleQuoted;
    if (sign) tokens.push({ kind: sign as Token['kind'], text: sign, line });
    else if (word) tokens.push({ kind: 'word', text: word, line });
    else if (quoted !== undefined)
      tokens.push({ kind: 'string', text: resolveEscapes(quoted), line });
    line += all.split('\n').length - 1;
  }
  return tokens;
}

/** The passwords by user. Throws an Error if the text is invalid, or has no users. */
export function parseJaasUsers(text: string): JaasUsers {
  const tokens = tokenize(text);
  const users = new Map<string, string>();
  let at = 0;
  const take = (expected: string, ...kinds: readonly Token['kind'][]): Token => {
    const token = tokens[at++];
    if (token !== undefined && kinds.includes(token.kind)) return token;
    throw new Error(`${token ? `line ${token.line}` : 'at its end'}: ${expected} is expected`);
  };
  const skip = (kind: Token['kind']): boolean => tokens[at]?.kind === kind && ++at > 0;
  const readOption = (isUsed: boolean): void => {
    const { text: name } = take('an option or ;', 'word', 'string');
    take('=', '=');
    const { text: password, line } = take('a value', 'word', 'string');
    if (!isUsed || !name.startsWith(userPrefix)) return;
    if (password.includes('${'))
      throw new Error(`line ${line}: a gateway has no properties of Java: write out the password`);
    users.set(name.slice(userPrefix.length), password);
  };
  while (at < tokens.length) {
    const section = take('the name of a section', 'word', 'string').text;
    take('{', '{');
    while (!skip('}')) {
      take('a login module or }', 'word', 'string');
      take('a flag such as `required`', 'word');
      while (!skip(';')) readOption(section === sectionName);
    }
    take('; after }', ';');
  }
  if (users.size > 0) return users;
  throw new Error(
    `it has no section ${sectionName} with options such as user_kafka="password" (Kerberos is not supported)`,
  );
}
