/** Tests values that follow their files, and the files of certificates and tokens. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { LiveFiles, liveFilesAgeMaxMs } from '../../orderer/files/live-files.ts';
import { readCertificates, readKeyPair, readToken } from '../../orderer/files/tls-files.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { TestAuthority } from '../support/test-certificates.ts';

t.test(
  'live files: follow changes, and keep the previous value while a file is invalid',
  async (t) => {
    const file = join(await makeTempFolder(t), 'value');
    let nowMs = 0;
    t.capture(performance, 'now', () => nowMs);
    writeFileSync(file, '1');
    const [errors, changes]: [string[], number[]] = [[], []];
    const live = new LiveFiles<number>({
      files: [file],
      read: () => JSON.parse(readFileSync(file, 'utf8')),
      onChange: (value) => changes.push(value),
      onError: (why) => errors.push(why),
    });
    const after = (change: () => void): number => {
      change();
      nowMs += liveFilesAgeMaxMs;
      return live.get();
    };
    t.equal(
      after(() => {}),
      1,
    );
    t.equal(
      after(() => writeFileSync(file, '22')),
      22,
    );
    t.equal(
      after(() => writeFileSync(file, '{')),
      22,
    );
    t.equal(
      after(() => {}),
      22,
    );
    t.equal(
      after(() => rmSync(file)),
      22,
    );
    const link = (content: string) => () => {
      writeFileSync(`${file}${content}`, content);
      symlinkSync(`${file}${content}`, `${file}.link`);
      renameSync(`${file}.link`, file);
    };
    t.strictSame([after(link('3')), after(link('4'))], [3, 4]);
    t.strictSame([errors.length, changes], [2, [22, 3, 4]]);
  },
);

t.test('TLS files: are read as people save them, and a mistake is named', async (t) => {
  const folder = await makeTempFolder(t);
  let count = 0;
  const save = (content: string | Uint8Array): string => {
    const file = join(folder, String(count++));
    writeFileSync(file, content);
    return file;
  };
  const authority = new TestAuthority();
  const { certificate, key } = authority.issue('orderer');
  const all = `subject=orderer\n${key}${certificate}${authority.certificate}`;
  const windows = `\ufeff${all.replaceAll('\n', '\r\n')}`;
  for (const file of [save(all), save(windows), save(Buffer.from(windows, 'utf16le'))]) {
    t.equal(readKeyPair(file, file).certificate, certificate + authority.certificate);
  }
  const encrypted = createPrivateKey(key).export({
    type: 'pkcs8',
    format: 'pem',
    cipher: 'aes-128-cbc',
    passphrase: 'abcd',
  });
  for (const [certificateFile, keyFile, message] of [
    [save(new X509Certificate(certificate).raw), save(key), /no certificate .*PEM/],
    [save(certificate + certificate.slice(0, 200)), save(key), /damaged or incomplete/],
    [save(certificate), save(authority.issue('other').key), /not belong/],
    [save(certificate), save(certificate), /no private key/],
    [save(certificate), save(encrypted), /has a passphrase/],
    [save(certificate), join(folder, 'none'), /none is missing/],
  ] as const) {
    t.throws(() => readKeyPair(certificateFile, keyFile), { name: 'FileError', message });
  }
  t.throws(() => readCertificates(save(key)), { message: /no certificate/ });
  t.equal(readToken(save('\ufeffvbt_a-b\r\n')), 'vbt_a-b');
  t.throws(() => readToken(save('a\r\nx-injected: b')), { message: /nothing else/ });
});
