import { once } from 'node:events';
import { get as getPlain, type IncomingMessage } from 'node:http';
import { get as getSecure } from 'node:https';
import { setTimeout as pause } from 'node:timers/promises';
import type { IContainer, IProbe } from 'kubernetes-models/v1';
import type { Container } from './container.ts';
import { outcomeOf } from './programs.ts';

export interface ProbeTarget {
  readonly container: Container;
  readonly address: string;
  readonly ports: IContainer['ports'];
}

async function passes({ exec, httpGet, timeoutSeconds = 1 }: IProbe, { container, address, ports }: ProbeTarget): Promise<boolean> {
  const timeoutMs = 1000 * timeoutSeconds;
  if (exec !== undefined)
    return await Promise.race([outcomeOf(container.exec(exec.command ?? [])).then(({ code }) => code === 0), pause(timeoutMs, false)]);
  const port = ports?.find(({ name }) => name === httpGet?.port)?.containerPort ?? httpGet?.port;
  // The kubelet accepts any certificate.
  const options = {
    host: address,
    port,
    path: httpGet?.path,
    agent: false,
    rejectUnauthorized: false,
    signal: AbortSignal.timeout(timeoutMs),
  };
  try {
    const request = (httpGet?.scheme === 'HTTPS' ? getSecure : getPlain)(options).on('error', () => {});
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    return (response.resume().statusCode ?? 500) < 400;
  } catch {
    return false;
  }
}

/** Probes a container until it ends. Reports each success, and the failure that reaches the threshold. */
export async function keepProbing(probe: IProbe, target: ProbeTarget, report: (isHealthy: boolean) => void): Promise<void> {
  const { periodSeconds = 10, failureThreshold = 3 } = probe;
  for (let failures = 0; target.container.isRunning; await pause(1000 * periodSeconds)) {
    const isHealthy = await passes(probe, target);
    if (!target.container.isRunning) return;
    failures = isHealthy ? 0 : failures + 1;
    if (isHealthy || failures === failureThreshold) report(isHealthy);
  }
}
