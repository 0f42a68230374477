import { resolve } from 'node:path';
import { createSecureContext } from 'node:tls';
import type { Tls } from '../../src/api/port/client-port.ts';
import type { Logger } from '../../src/core/logger.ts';
import { CliError, exitCodes, messageOf } from '../cli/errors.ts';
import { readSettings } from '../cli/user-file.ts';
import type { NodeSettings } from './config.ts';
import { type HostSettings, ownTls } from './own-tls.ts';

/** Reads the certificate of the client port and its key. @throws CliError if they can't be read or don't fit. */
export async function readTls(dataDir: string, settings: Pick<NodeSettings, 'httpTls'> & HostSettings): Promise<Tls | undefined> {
  const { httpTls } = settings;
  if (httpTls === undefined) return undefined;
  if ('authority' in httpTls)
    return await ownTls(resolve(dataDir, httpTls.authority), settings).catch((error: unknown) => {
      throw new CliError(exitCodes.error, `no TLS with ${httpTls.authority}: ${messageOf(error)}`, 'restore that file from another node', {
        cause: error,
      });
    });
  const read = async (path: string): Promise<Buffer> => Buffer.from(await readSettings(resolve(dataDir, path)));
  try {
    const [cert, key] = [await read(httpTls.cert), await read(httpTls.key)];
    const clientCa = httpTls.clientCa === undefined ? undefined : await read(httpTls.clientCa);
    createSecureContext({ cert, key, ...(clientCa === undefined ? {} : { ca: clientCa }) });
    return { cert, key, clientCa };
  } catch (error) {
    const next = 'name PEM files that belong together with http-tls-cert and http-tls-key, and let this user read them';
    throw new CliError(exitCodes.error, `no TLS with ${httpTls.cert}: ${messageOf(error)}`, next, { cause: error });
  }
}

/** Reads the files again at each SIGHUP. If they are not valid, keeps the old ones. The returned function ends it. */
export function renewOnHangup(read: () => Promise<Tls | undefined>, renew: (tls: Tls) => void, logger: Logger): () => void {
  const renewNow = async (): Promise<void> => {
    try {
      const tls = await read();
      if (tls !== undefined) renew(tls);
      logger.info({}, 'read the certificate of the client port again');
    } catch (error) {
      logger.error({ error: messageOf(error) }, 'kept the old certificate of the client port');
    }
  };
  const onHangup = (): void => void renewNow();
  process.on('SIGHUP', onHangup);
  return () => void process.off('SIGHUP', onHangup);
}

/** A machine's address may change at any time. */
const lookMs = 2000;

/** Like `renewOnHangup`, for a node that issues its own certificate: it uses each new one at once. */
export function renewWhenReissued(read: () => Promise<Tls | undefined>, renew: (tls: Tls) => void, logger: Logger): () => void {
  let last: Tls | string | undefined;
  const look = async (): Promise<void> => {
    const found = await read().catch(messageOf);
    if (found === last) return;
    last = found;
    if (typeof found === 'object') renew(found);
    else logger.error({ error: found }, 'kept the old certificate of the client port');
  };
  const timer = setInterval(() => void look(), lookMs);
  return () => clearInterval(timer);
}
