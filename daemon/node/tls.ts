import { resolve } from 'node:path';
import { createSecureContext } from 'node:tls';
import * as z from 'zod';
import type { Tls } from '../../src/api/port/client-port.ts';
import { messageOf } from '../../src/core/errors.ts';
import type { Logger } from '../../src/core/logger.ts';
import { CliError, exitCodes } from '../cli/errors.ts';
import { readSettings } from '../cli/user-file.ts';
import type { NodeSettings } from './config.ts';
import { type HostSettings, ownTls } from './own-tls.ts';

type TlsSettings = Pick<NodeSettings, 'httpTls'> & Partial<Pick<NodeSettings, 'name' | 'genesis'>> & HostSettings;

const foundersSchema = z.object({ members: z.array(z.object({ name: z.string(), http: z.url() })) });

/** The others know a founder by the host in the genesis, which its machine may not know. A joiner has no genesis. */
const foundingHttpOf = (dataDir: string, { name, genesis = 'genesis.json' }: TlsSettings): Promise<string | undefined> =>
  readSettings(resolve(dataDir, genesis))
    .then((text) => foundersSchema.parse(JSON.parse(text)).members.find((member) => member.name === name)?.http)
    .catch(() => undefined);

/** Reads the certificate of the client port and its key. @throws CliError if they can't be read or don't fit. */
export async function readTls(dataDir: string, settings: TlsSettings): Promise<Tls | undefined> {
  const { httpTls } = settings;
  if (httpTls === undefined) return undefined;
  if ('authority' in httpTls)
    return await ownTls(resolve(dataDir, httpTls.authority), { ...settings, foundingHttp: await foundingHttpOf(dataDir, settings) }).catch(
      (error: unknown) => {
        throw new CliError(
          exitCodes.error,
          `no TLS with ${httpTls.authority}: ${messageOf(error)}`,
          'restore that file from another node',
          {
            cause: error,
          },
        );
      },
    );
  const read = async (path: string): Promise<Buffer> => Buffer.from(await readSettings(resolve(dataDir, path)));
  try {
    const cert = await read(httpTls.cert);
    const key = await read(httpTls.key);
    const clientCa = httpTls.clientCa === undefined ? undefined : await read(httpTls.clientCa);
    createSecureContext({ cert, key, ...(clientCa === undefined ? {} : { ca: clientCa }) });
    return { cert, key, clientCa };
  } catch (error) {
    const next = 'name PEM files that belong together with http-tls-cert and http-tls-key, and let this user read them';
    throw new CliError(exitCodes.error, `no TLS with ${httpTls.cert}: ${messageOf(error)}`, next, { cause: error });
  }
}

/** A machine's address may change at any time, and Kubernetes replaces the files of a Secret without a signal. */
const lookMs = 2000;

const textOf = ({ cert, key, clientCa }: Tls): string => [cert, key, clientCa ?? ''].join('\n');

/**
 * Uses each new certificate: within `lookMs`, or at once after a SIGHUP. If the files are not valid, keeps the old
 * certificate. The returned function ends it.
 */
export function followTls(first: Tls, read: () => Promise<Tls | undefined>, renew: (tls: Tls) => void, logger: Logger): () => void {
  /** The certificate or the error of the last look. */
  let last = textOf(first);
  const look = async (isAsked: boolean): Promise<void> => {
    try {
      const tls = (await read()) ?? first;
      if (textOf(tls) === last && !isAsked) return;
      renew(tls);
      last = textOf(tls);
      logger.info({}, 'read the certificate of the client port again');
    } catch (error) {
      if (messageOf(error) !== last || isAsked) logger.error({ error: messageOf(error) }, 'kept the old certificate of the client port');
      last = messageOf(error);
    }
  };
  const onHangup = (): void => void look(true);
  const timer = setInterval(() => void look(false), lookMs);
  process.on('SIGHUP', onHangup);
  return () => {
    clearInterval(timer);
    process.off('SIGHUP', onHangup);
  };
}
