/** No decision of the product depends on the wording of a message, so that each message can be improved. */
import t from 'tap';
import { productFolders, sources } from './support/sources.ts';

/** The names that the product gives to sentences for people. */
const sentence = String.raw`\b(?:message|reason|why|hint|detail|problem|info)\b`;
const decisions = [
  String.raw`${sentence}\)?\??\.(?:includes|startsWith|endsWith|match|search)\(`,
  String.raw`\.test\([\w.?]*${sentence}\)`,
  `${sentence} [!=]== '[^']* [^']*'`,
].map((pattern) => new RegExp(pattern));

/** These files read the texts of other programs, or of a protocol that has no code for the case. */
const exceptions = {
  'base/json-fault.ts': 'the errors of JSON.parse',
  'cli/backup/restore.ts': 'the errors of LevelDB',
  'cli/fabric/orderer-client.ts': "Fabric's Broadcast, which has no status for an unknown outcome",
  'ledger/store/level-database.ts': 'the errors of LevelDB',
  'orderer/observability/log-output.ts': 'any cause of an error, so that it is not printed twice',
};

t.test('wording: no source file searches a message of the product', async (t) => {
  const found = sources(productFolders)
    .filter(({ path, text }) => !(path in exceptions) && decisions.some((each) => each.test(text)))
    .map(({ path }) => path);
  t.strictSame(found, [], 'give the case a code, and compare that');
});
