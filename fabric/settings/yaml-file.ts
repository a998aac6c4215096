/** Reads YAML files: settings of the orderer and of MSP folders. */
import { readFileSync, statSync } from 'node:fs';
import { parseAllDocuments, visit, YAMLError } from 'yaml';
import { SettingsError } from '../../orderer/settings/settings-reader.ts';

const fileBytesMax = 1_048_576;

/**
 * The first document of the file; undefined if it is empty. With `numbers: 'as written'`, a number is the text that the
 * file has, because the PIN 01234567 is not 1234567.
 */
export function readYaml(file: string, numbers?: 'as written'): unknown {
  try {
    if (statSync(file).size > fileBytesMax) throw new Error('the file is larger than 1 MB');
    const [document] = parseAllDocuments(readFileSync(file, 'utf8'), { merge: true });
    const [error] = document?.errors ?? [];
    if (error !== undefined) throw error;
    if (document && numbers)
      visit(document, {
        Scalar(_, node) {
          if (typeof node.value === 'number') node.value = node.source;
        },
      });
    return document?.toJS();
  } catch (error) {
    const [line = ''] = (error as Error).message.split(/:?\n/);
    // After a colon the parser quotes the file, which may have a PIN there.
    const isOfParser = error instanceof YAMLError || error instanceof ReferenceError;
    const why = isOfParser ? line.replace(/: .*?(?= at line \d+, column \d+$|$)/, '') : line;
    throw new SettingsError(`${file} cannot be read: ${why}`);
  }
}
