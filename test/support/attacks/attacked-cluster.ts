import { expect } from 'chai';
import { floods, realFloods } from '../../../sim/attacks/floods.ts';
import { lies } from '../../../sim/attacks/lies.ts';
import { json, until } from '../polling.ts';
import { ProcessCluster } from '../processes/process-cluster.ts';
import type { Attacker } from './attacker.ts';

const put = (url: string, body: unknown): Promise<Record<string, unknown> | undefined> =>
  json(url, { method: 'PUT', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) });

/** Four real nodes, one of which may be a liar, and the question whether they go on. */
export class AttackedCluster {
  readonly nodes: ProcessCluster;
  readonly #honest: readonly number[];
  #writes = 0;

  /** @param honest numbers of the nodes that stay honest, from 1. */
  private constructor(nodes: ProcessCluster, honest: readonly number[]) {
    this.nodes = nodes;
    this.#honest = honest;
  }

  static async up(honest: readonly number[], ...flags: string[]): Promise<AttackedCluster> {
    const nodes = await ProcessCluster.up(4, ...flags);
    await nodes.leader();
    return new AttackedCluster(nodes, honest);
  }

  urls(): readonly string[] {
    return this.#honest.map((node) => this.nodes.endpoints[node - 1] ?? '');
  }

  /** Lets the attacker tell each lie and a round of each flood, and checks that the nodes go on. */
  async endureAll(attacker: Attacker): Promise<void> {
    attacker.isTwisting = true;
    for (const lie of [...lies, ...Object.values({ ...floods, ...realFloods })]) attacker.tell(lie);
    await until('lies about gossip and adverts', () => attacker.twisted >= 5 || undefined);
    attacker.isTwisting = false;
    await this.goOn();
  }

  #statuses(): Promise<readonly Record<string, unknown>[]> {
    return Promise.all(this.urls().map((url) => until(`a status of ${url}`, () => json(`${url}/v1/status`))));
  }

  /**
   * The status of every honest node, once it has made a write, so after it has read what was sent to it before. Fails
   * unless its process still runs and knows all four voters.
   */
  async goOn(): Promise<readonly Record<string, unknown>[]> {
    for (const url of this.urls()) {
      const key = `${url}/v1/kv/after-attack-${++this.#writes}`;
      await until(`a write by ${url}`, async () => (await put(key, { value: 'x' }))?.['version']);
    }
    for (const node of this.#honest) expect(process.kill(this.nodes.pid(node), 0), `node ${node} runs`).to.equal(true);
    const statuses = await this.#statuses();
    for (const status of statuses) {
      const members = status['members'] as readonly { readonly voter: boolean }[];
      expect(members.filter(({ voter }) => voter)).to.have.length(4);
      expect(status['removed']).to.equal(false);
    }
    return statuses;
  }
}
