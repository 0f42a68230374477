import { authorText, sideBySide } from '../../src/contract/agreement.ts';
import { renderTemplate } from '../../src/contract/template.ts';
import type { Task } from '../data/answers.ts';
import { linkTo } from '../data/place.ts';
import { change, taskPath } from '../data/request.ts';
import { may } from '../data/rights.ts';
import { sentence } from '../words.ts';
import { Action } from './actions.tsx';
import { Card, Text } from './basics.tsx';

/** A race without agreement: what its agents were asked, and what they have answered. */
export function Dispute({ task }: { readonly task: Task }) {
  const { id, row, prompt, payload, answers, waitsFor } = task;
  const question = prompt === undefined ? payload : renderTemplate(prompt, payload);
  return answers === undefined ? null : (
    <Card title={`Pick an answer for ${row === undefined ? id : `row ${row}`}`} aside={sentence(waitsFor?.[0]?.detail ?? '')}>
      {question !== null && <Text value={question} />}
      <Answers task={task} />
    </Card>
  );
}

/** The answers side by side, each with a button that picks it. */
function Answers({ task: { id, answers = [], agreeOn } }: { readonly task: Task }) {
  return (
    <div class="sheet answers" tabIndex={0} role="group" aria-label={`The answers for ${id}`}>
      <table>
        <thead>
          <tr>
            <th scope="col">Field</th>
            {answers.map((answer) => (
              <th scope="col">
                <a href={linkTo('tasks', answer.runner)}>{authorText(answer)}</a>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {sideBySide(answers, agreeOn).map(({ name, cells, differs }) => (
            <tr>
              <th scope="row">
                <bdi>{name}</bdi> {differs && <span class="pill warn">differs</span>}
              </th>
              {cells.map((cell) => (
                <td class={differs ? 'strong' : ''}>{cell}</td>
              ))}
            </tr>
          ))}
          {may('approve') && (
            <tr>
              <td />
              {answers.map(({ runner, capability, error }) => (
                <td key={runner}>
                  {error === undefined && (
                    <Action
                      label={`Pick ${capability}`}
                      needs={['approve']}
                      run={() => change('POST', `${taskPath(id)}/pick`, { runner })}
                      done={`${id} has the answer of ${capability}.`}
                    />
                  )}
                </td>
              ))}
            </tr>
          )}
        </tbody>
      </table>
    </div>
  );
}
