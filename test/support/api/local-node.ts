import { rmSync } from 'node:fs';
import { type Node, startApi, startNode } from '../../../src/index.ts';
import type { BrowserRules } from '../../../src/api/port/access.ts';
import { canTellOwners } from '../../../src/api/port/socket-owners.ts';
import type { AccessRules } from '../../../src/api/callers.ts';
import type { NodeService } from '../../../src/node/service.ts';
import { until } from '../polling.ts';
import { freePorts } from '../processes/ports.ts';
import { soleNode } from './sole-node.ts';
import { checkAnswers, expectDescribed } from './described.ts';

/** A cluster of one node in this process, with its client port. */
export interface LocalNode {
  readonly node: Node;
  readonly base: string;
  /** Opens another client port with other rules. */
  readonly serve: (rules: Partial<AccessRules & BrowserRules>) => Promise<{ readonly port: number; stop(): Promise<void> }>;
  /** Stops the client port like `start` does at SIGTERM; the node goes on. */
  readonly close: () => Promise<void>;
  readonly stop: () => Promise<void>;
}

/** `serviceOf` may change what the client port sees of the node. */
export async function localNode(
  rules: Partial<AccessRules> = {},
  serviceOf = (service: NodeService): NodeService => service,
): Promise<LocalNode> {
  checkAnswers();
  const config = await soleNode(await freePorts(1), (error) => {
    throw error;
  });
  const node = await startNode(config);
  const serve = (given: Partial<AccessRules & BrowserRules>) =>
    startApi(serviceOf(node.service), {
      host: '127.0.0.1',
      port: 0,
      allowedHosts: [],
      allowedOrigins: [],
      asksTokens: false,
      isOpen: !canTellOwners(),
      operatorToken: undefined,
      hasOpenMetrics: false,
      ...given,
      diagnostics: () => ({}),
      onLeft: () => {},
      logger: config.logger,
    });
  const api = await serve(rules);
  await until('the node to lead', () => (node.service.status().role === 'leader' ? true : undefined));
  const stop = async (): Promise<void> => {
    await expectDescribed();
    await api.stop();
    await node.stop();
    rmSync(config.dataDir, { recursive: true, force: true });
  };
  return { node, base: `http://127.0.0.1:${api.port}`, close: () => api.stop(), serve, stop };
}
