/** The keys of an orderer for key connections (`api/formats/key-certificate.ts`), and the addresses to which it opens them. */
import { attachmentBytesMax, type KeyIdentity } from '../../../api/formats/key-certificate.ts';
import { AddressGuard } from '../../../base/address-guard.ts';
import { attempt } from '../../../base/attempt.ts';
import {
  createKeyIdentity,
  createRandomIdentity,
} from '../../../client/transport/key-connection.ts';
import { keyFilesOf } from '../../files/identity.ts';
import { packProposal, type ShownProposal } from '../../files/introduction.ts';
import { LiveFiles } from '../../files/live-files.ts';
import { readPemFile } from '../../files/text-file.ts';
import type { OrdererConfig } from '../../settings/config.ts';
import { splitAddress } from '../../transport/listen-addresses.ts';

/** The orderer's keys, as far as they can be read. `files/identity.ts` reports the faults of these files. */
export function readKeyIdentities(keyFile: string, proposal?: ShownProposal): KeyIdentity[] {
  const packed = proposal && packProposal(proposal);
  const attachment = packed && packed.length <= attachmentBytesMax ? packed : undefined;
  return keyFilesOf(keyFile).flatMap(
    (file) => attempt(() => createKeyIdentity(readPemFile(file), attachment)) ?? [],
  );
}

/** An orderer that has lost its key still answers the commands that find this out, so it then shows a random one. */
export function openServerKeys(keyFile: string): () => readonly KeyIdentity[] {
  const read = () => [...readKeyIdentities(keyFile), createRandomIdentity()];
  const keys = new LiveFiles<KeyIdentity[]>({ files: keyFilesOf(keyFile), read, onError() {} }, []);
  return () => keys.get();
}

export const guardOf = ({ id, api, transport }: OrdererConfig): AddressGuard =>
  new AddressGuard(
    transport.provider === 'shm' ? api.listen.host : splitAddress(transport.addresses[id]!).host,
  );
