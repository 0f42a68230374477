import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { alertRules, root, run, textOf } from './monitoring-files.ts';

// telemetry.test.ts compares the names in these files with the metrics of a running node.
describe('end to end: the files for Prometheus, Alertmanager and Grafana', () => {
  it('promtool accepts the configuration and the rules, and each alert fires in its test', () => {
    const files = ['alerts.test.yml', 'slow-alerts.test.yml'];
    const tests = files.map((file) => textOf(`deploy/prometheus/${file}`)).join();
    const checked = run('promtool', ['check', 'config', 'prometheus.yml']);
    const tested = run('promtool', ['test', 'rules', ...files]);

    expect(checked.output).to.include(`${alertRules().length} rules found`);
    expect([checked.status, tested.status], checked.output + tested.output).to.deep.equal([0, 0]);
    for (const { alert } of alertRules()) expect(tests).to.include(`alertname: ${alert}\n        exp_alerts:\n`);
  });

  it('amtool accepts the channels, and routes each severity to its own', () => {
    const channelsOf = (severity: string): string =>
      run('amtool', ['config', 'routes', 'test', '--config.file=alertmanager.yml', `severity=${severity}`]).output.split('\n')[0] ?? '';

    expect(run('amtool', ['check-config', 'alertmanager.yml'])).to.include({ status: 0 });
    expect(['page', 'warning', 'ticket', 'info', 'unknown'].map(channelsOf)).to.deep.equal([
      'page,second-page,sms,mail,chat',
      'mail,chat',
      'mail,chat',
      'mail,chat',
      'chat',
    ]);
  });

  it("the dashboard has Grafana's types, and a wrong field would be noticed", () => {
    // Within the project, where the compiler finds the package.
    const directory = mkdtempSync(join(root, 'dist', 'grafana-'));
    const dashboard = textOf('deploy/grafana/quorate.json');
    const files = Object.entries({ right: dashboard, wrong: dashboard.replace('"gridPos"', '"gridPosition"') }).map(([name, json]) => {
      // JSON has the values of enums.
      const source = json
        .replaceAll('"mode": "absolute"', '"mode": ThresholdsMode.Absolute')
        .replace(/^/, "import { type Dashboard, ThresholdsMode } from '@grafana/schema';\nexport const dashboard: Dashboard = ");
      writeFileSync(join(directory, `${name}.ts`), source);
      return join(directory, `${name}.ts`);
    });

    const flags = ['--ignoreConfig', '--noEmit', '--strict', '--skipLibCheck', '--module', 'preserve', '--lib', 'es2023'];
    const { output } = run(join(root, 'node_modules/.bin/tsc'), [...flags, ...files]);
    rmSync(directory, { recursive: true });

    expect(output).to.match(/wrong\.ts.*gridPosition/);
    expect(output).to.not.include('right.ts');
  });
});
