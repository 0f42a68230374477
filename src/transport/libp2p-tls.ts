import { once } from 'node:events';
import { connect, TLSSocket } from 'node:tls';
import { tls } from '@libp2p/tls';
import { toMessageStream, toNodeDuplex } from '@libp2p/tls/utils';
import type { LinkCertificates } from './certificates.ts';

type EncrypterFactory = ReturnType<typeof tls>;
type Encrypter = ReturnType<EncrypterFactory>;
type Secure = (...args: Parameters<Encrypter['secureInbound']>) => ReturnType<Encrypter['secureInbound']>;

/** libp2p's TLS, with the node's certificate. The original makes a key and a certificate for every connection. */
export const tlsWith =
  (certificates: LinkCertificates): EncrypterFactory =>
  (components) => {
    const secure =
      (isServer: boolean): Secure =>
      async (connection, { signal, remotePeer: expected, skipStreamMuxerNegotiation = false } = {}) => {
        const muxers = skipStreamMuxerNegotiation ? undefined : components.upgrader.getStreamMuxers();
        const options = {
          secureContext: await certificates.context(),
          // No authority signs these certificates. `peerAt` checks them.
          rejectUnauthorized: false,
          ALPNProtocols: [...(muxers?.keys() ?? []), 'libp2p'],
        };
        signal?.throwIfAborted();
        const duplex = toNodeDuplex(connection);
        const socket = isServer
          ? new TLSSocket(duplex, { ...options, isServer, requestCert: true })
          : connect({ ...options, socket: duplex });
        const fail = (error: unknown): void => {
          socket.destroy();
          connection.abort(error instanceof Error ? error : new Error(String(error)));
        };
        duplex.on('error', (error) => socket.emit('error', error));
        socket.on('error', fail);
        try {
          await once(socket, 'secure', { signal });
          const remotePeer = await certificates.peerAt(socket, expected);
          if (socket.destroyed) throw new Error('the connection has ended during its handshake');
          const streamMuxer = muxers?.get(String(socket.alpnProtocol));
          return { remotePeer, connection: toMessageStream(connection, socket), ...(streamMuxer && { streamMuxer }) };
        } catch (error) {
          fail(error);
          throw error;
        }
      };
    return Object.assign(tls()(components), { secureInbound: secure(true), secureOutbound: secure(false) });
  };
