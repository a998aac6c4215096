/** `--signer`, with keys that SoftHSM has made and never gives out, and with OpenSSL. */
import { execSync, spawnSync } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { changeKey } from '../../../cli/consortium/changes.ts';
import { draftChange } from '../../../cli/consortium/draft.ts';
import { readProposal, writeProposal } from '../../../cli/consortium/proposal-file.ts';
import { openSigner } from '../../../cli/consortium/signer.ts';
import { generateSigner } from '../../../ledger/crypto/node.ts';
import { toUtf8 } from '../../../ledger/protobuf.ts';
import { verbatim } from '../../networks/command-line.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';
import { approved, ProposedChain } from './proposed-chain.ts';

const library = '/usr/lib/softhsm/libsofthsm2.so';
const hasTools = existsSync(library) && spawnSync('pkcs11-tool', ['--help']).error === undefined;
const skip = !hasTools && 'needs the packages softhsm2 and opensc';
const tool = `pkcs11-tool --module ${library} --pin env:PIN --id 01`;

for (const [curve, signer] of [
  ['edwards25519', `${tool} --sign -m EDDSA`],
  ['prime256v1', `openssl dgst -sha256 -binary | ${tool} --sign -m ECDSA`],
] as const)
  t.test(`signer: a key on ${curve} in SoftHSM approves a proposal`, { skip }, async (t) => {
    const folder = await makeTempFolder(t);
    const [key, file] = [join(folder, 'member.pub'), join(folder, 'p')];
    const variables = { SOFTHSM2_CONF: join(folder, 'conf'), PIN: '1234', VERBATIM_HOME: folder };
    writeFileSync(variables.SOFTHSM2_CONF, `directories.tokendir = ${await makeTempFolder(t)}\n`);
    const run = (command: string) =>
      execSync(command, { env: { ...process.env, ...variables }, stdio: 'pipe' }).toString();
    run('softhsm2-util --init-token --free --label member --pin 1234 --so-pin 5678');
    run(`${tool} --keypairgen --key-type EC:${curve}`);
    const pem = run(`${tool} --read-object --type pubkey | openssl pkey -pubin`);
    writeFileSync(key, pem);
    const chain = new ProposedChain();
    await writeProposal(
      file,
      approved(draftChange([chain.config], changeKey([chain.config], 'beta', pem))),
    );
    const args = ['approve', file, '--yes', '--signer', signer];
    t.match(await verbatim(args, { ...variables, PIN: '0000' }), {
      code: 1,
      stderr: /signer failed/,
    });
    t.match(await verbatim(args, variables), { code: 0, stdout: /that is enough/ });
    chain.apply(readProposal([file]));
    t.equal(chain.config.consortium?.members[1]?.key, pem);
  });

t.test(
  'signer: takes DER with any s as bytes or text, and nothing but a valid signature',
  async (t) => {
    const folder = await makeTempFolder(t);
    const [key, secret] = [join(folder, 'member.pub'), join(folder, 'secret.pem')];
    const { signer, privateKeyPem } = generateSigner('p256');
    writeFileSync(key, signer.publicKeyPem);
    writeFileSync(secret, privateKeyPem);
    const sign = (command: string) => openSigner({ key, signer: command }).sign(toUtf8('terms'));
    const openssl = `openssl dgst -sha256 -sign ${secret}`;
    for (const form of ['cat', 'base64', 'od -An -v -tx1'])
      for (let round = 0; round < 5; round++) await t.resolves(sign(`${openssl} | ${form}`));
    await t.rejects(sign(`echo other | ${openssl}`), {
      kind: 'unverified',
      message: /no signature by/,
    });
    await t.rejects(sign('true'), /The 0 bytes/);
    await t.rejects(sign('exit 3'), /exit code 3/);
    await t.rejects(sign('exec yes 2>&-'), /more than 4096 bytes/);
    t.throws(() => openSigner({ key: secret, signer: openssl }), /no public key/);
  },
);
