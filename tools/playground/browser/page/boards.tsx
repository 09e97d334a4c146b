import type { ComponentChildren, JSX } from 'preact';
import type {
  AccountsBoard,
  Board,
  LogEntry,
  LogsBoard,
  PlacementBoard,
  RequestsBoard,
  TasksBoard,
} from '../../src/model/scene';
import { fill } from '../../src/text/types';
import { classes, useWords } from './context';
import { RingShares } from './ring';

/** Tables of the cluster's data. */
export function Boards({ boards }: { readonly boards: readonly Board[] }): JSX.Element {
  return <div class="boards">{boards.map(draw)}</div>;
}

function draw(board: Board): JSX.Element {
  switch (board.kind) {
    case 'logs':
      return <Logs key={board.kind} {...board} />;
    case 'requests':
      return <Requests key={board.kind} {...board} />;
    case 'accounts':
      return <Accounts key={board.kind} {...board} />;
    case 'ring':
      return <RingShares key={board.kind} board={board} />;
    case 'placement':
      return <Placement key={board.kind} {...board} />;
    case 'tasks':
      return <Tasks key={board.kind} {...board} />;
  }
}

function Logs({ instances, rows }: LogsBoard): JSX.Element {
  const { labels } = useWords();
  return (
    <div class="board logs">
      <Table title={labels.logs} columns={[labels.node, labels.promised, ...instances]}>
        {rows.map(({ node, promised, entries }) => (
          <tr key={node}>
            <th scope="row">{node}</th>
            <td>{promised}</td>
            {entries.map((entry, index) => (
              <td key={instances[index]}>{entry && <Entry {...entry} />}</td>
            ))}
          </tr>
        ))}
      </Table>
      <p class="hint">
        <Entry value="A" /> {labels.chosen} <Entry value="A" ballot="1.1" /> {labels.voted} <Entry value="no-op" />{' '}
        no-op
      </p>
    </div>
  );
}

function Entry({ value, ballot }: LogEntry): JSX.Element {
  return (
    <span class={classes('chip', ballot === undefined ? 'solid' : 'tentative', value === 'no-op' && 'plain')}>
      {value === 'no-op' ? '∅' : value}
      {ballot !== undefined && <small> {ballot}</small>}
    </span>
  );
}

function Requests({ requests }: RequestsBoard): JSX.Element | null {
  const { labels, outcomes } = useWords();
  return (
    <div class="board requests">
      <h2>{labels.requests}</h2>
      <ul>
        {requests.map(({ name, outcome }, index) => (
          <li key={index}>
            {name} <b class={outcome}>{outcomes[outcome]}</b>
          </li>
        ))}
      </ul>
    </div>
  );
}

function Accounts({ accounts }: AccountsBoard): JSX.Element {
  const { labels, marks } = useWords();
  const unsettled = accounts.some(({ locked }) => locked);
  return (
    <div class="board accounts">
      <Table title={labels.accounts} columns={[labels.account, labels.servedBy, labels.balance]}>
        {accounts.map(({ name, node, balance, locked }) => (
          <tr key={name}>
            <th scope="row">{name}</th>
            <td>{node}</td>
            <td>
              {locked && <span class="chip tentative">{marks.locked}</span>} {balance}
            </td>
          </tr>
        ))}
        <tr class={classes('total', unsettled && 'unsettled')}>
          <th scope="row" colSpan={2}>
            {unsettled ? labels.totalWhileLocked : labels.total}
          </th>
          <td>{accounts.reduce((sum, { balance }) => sum + balance, 0)}</td>
        </tr>
      </Table>
    </div>
  );
}

function Placement({ rows }: PlacementBoard): JSX.Element {
  const { labels, roles } = useWords();
  const shards = rows[0]?.replicas.map((_, shard) => fill(labels.shard, { shard })) ?? [];
  const style = { leader: 'solid', voter: 'solid plain', learner: 'tentative' };
  return (
    <div class="board wide placement">
      <Table title={labels.placement} columns={[labels.node, ...shards]}>
        {rows.map(({ node, replicas }) => (
          <tr key={node}>
            <th scope="row">{node}</th>
            {replicas.map((replica, shard) => (
              <td key={shard}>
                {replica && <span class={`chip ${style[replica.role]}`}>{roles[replica.role]}</span>}
                {replica?.moved && <small class="new"> {labels.newReplica}</small>}
              </td>
            ))}
          </tr>
        ))}
      </Table>
    </div>
  );
}

function Tasks({ tasks }: TasksBoard): JSX.Element {
  const { labels, taskStates } = useWords();
  const style = { idle: '', running: 'tentative', completed: 'solid' };
  return (
    <div class="board wide tasks">
      <Table title={labels.tasks} columns={[labels.task, labels.input, labels.state, labels.output]}>
        {tasks.map(({ name, input, state, nodes, attempts, output }) => (
          <tr key={name}>
            <th scope="row">{name}</th>
            <td>{input}</td>
            <td>
              <span class={`chip ${style[state]}`}>{taskStates[state]}</span>{' '}
              <span class="workers">{nodes.join(' + ')}</span>
              {attempts > 1 && <small class="new"> {fill(labels.attempt, { count: attempts })}</small>}
            </td>
            <td class="pairs">{output}</td>
          </tr>
        ))}
      </Table>
    </div>
  );
}

function Table(props: {
  title: string;
  columns: readonly (string | number)[];
  children: ComponentChildren;
}): JSX.Element {
  return (
    <table>
      <caption>{props.title}</caption>
      <thead>
        <tr>
          {props.columns.map((column) => (
            <th key={column} scope="col">
              {column}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>{props.children}</tbody>
    </table>
  );
}
