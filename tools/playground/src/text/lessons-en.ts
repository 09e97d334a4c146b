import type { Words } from './types';

export const LESSONS_EN: Words['lessons'] = {
  majority: {
    title: 'Why a majority',
    intro: [
      'Five nodes keep copies of one log. One of them, the leader, proposes a value for each position. A node that accepts the proposal writes its vote to disk, and then answers.',
      'A value is chosen when three of the five have voted for the same proposal. Any two groups of three share a node, so every later majority includes a node that remembers the vote.',
      'The table shows each node’s log. Position 1 holds ∅, an empty entry that every new leader writes. Ballots and promises come in the next chapter.',
    ],
    steps: [
      [
        'Write A',
        'The leader sent `accept A` to the others. Its own vote and the first two answers made three, so the write succeeded before the slowest nodes had answered.',
      ],
      ['Crash n4 and n5, write B', 'Three nodes are left, and three are enough. B is chosen just like A.'],
      [
        'Stop the disk of n3, write C',
        'n3 still runs, but cannot store its vote, so it stays silent. Two votes are no majority. The leader waits for the disk, and the client gives up without knowing the outcome.',
      ],
      [
        'Restart the leader, n3, n4 and n5',
        'A new leader asked all nodes for their votes. If the first majority to answer reports C, the leader finishes that write. This is why the outcome was “unknown” and not “failed”.',
      ],
    ],
    experiment:
      'Click the leader and write a value. Then click its `accept` messages and lose them. How many can you lose before the write has to wait?',
    question: 'Would six nodes survive more crashes than five?',
    answer:
      'No. A majority of six is four, so six nodes also survive only two crashes. Three of six would not do: two separate groups of three could choose different values.',
  },
  'two-proposers': {
    title: 'Two proposers compete',
    intro: [
      'This group has no leader yet, and both n1 and n3 want to lead. Each picks a ballot: a counter, followed by its own node number. Ballot 1.3 is higher than 1.1, and 2.1 is higher than both.',
      'A candidate sends `prepare` with its ballot. A node answers with a promise never to accept a lower ballot. Whoever collects promises from a majority may propose values.',
    ],
    steps: [
      [
        'Start both campaigns',
        'Both candidates first asked whether anyone leads. That question is called a pre-vote, and nobody objected. Now `prepare 1.1` and `prepare 1.3` race to the same nodes.',
      ],
      [
        'Deliver the prepares',
        'A node that has promised 1.3 rejects 1.1 with a `nack`. If 1.1 had arrived first, the node would have raised its promise later. Either way, it ends at 1.3.',
      ],
      [
        'Crash and restart n2',
        'n2 read its promise back from disk. A node that forgot a promise could help the lower ballot, too.',
      ],
      ['Finish the election', 'n3 leads. It has written ∅, a no-op, to prove that it can get a value chosen.'],
    ],
    experiment:
      'Restart the chapter and take step 1. Then crash n3. Can n1 win with ballot 1.1, or does it need a higher one?',
    question:
      'Suppose n1 collects a majority of promises for 1.1, just before n3 collects a majority for 1.3. Can n1 still get a new value chosen?',
    answer:
      'No. Any majority of votes would include a node from n3’s majority. That node has promised 1.3, so it rejects every `accept` with ballot 1.1. Two nodes may believe that they lead, but only the higher ballot can get a majority of votes.',
  },
  'leader-dies': {
    title: 'A leader dies',
    intro: [
      'The worst moment for a leader to die is just after it has told a client “done”. The other nodes have voted, but none of them knows that the value is chosen.',
      'Paxos needs no last words from the leader. Each promise lists the votes of its sender, and a new leader must propose those values again before any of its own. If votes for one position differ, it takes the one with the highest ballot.',
    ],
    steps: [
      [
        'Write A',
        'The client has its answer. Look at the logs: only n1 knows that A is chosen. Its `chosen` messages are still on their way.',
      ],
      [
        'Crash n1, lose its messages',
        'The others heard nothing from n1 for a second, and began an election. Their promises carry their votes for A.',
      ],
      [
        'Finish the election',
        'The new leader could not tell whether A had been chosen, so it proposed A again, at the same position. Nothing that a client saw is lost.',
      ],
      ['Restart n1', 'n1 returns as a follower, and fetches the entries that it has missed.'],
    ],
    experiment: 'Crash the new leader, too. Then crash a third node. What do the last two do?',
    question: 'A leader dies when only one other node has voted for its value X. Does X end up in the log?',
    answer:
      'Maybe. If that node is in the first majority that answers the new leader, X is proposed again and chosen. Otherwise X is dropped. Both results are correct, because no client was told that X had succeeded.',
  },
  partition: {
    title: 'The network splits',
    intro: [
      'A node cannot tell a dead neighbour from a broken cable. When the network splits, each side may think that the other side has died.',
      'If both sides accepted writes, there would be two histories. But only one side can hold a majority.',
    ],
    steps: [
      [
        'Cut off n1 and n2, write A',
        'n1 still believes that it leads. But its messages reach only n2, and two votes choose nothing.',
      ],
      [
        'Wait',
        'No majority answered n1 for a second, so it stepped down, and reported the outcome of A as unknown. The other side has three nodes, and has elected a leader.',
      ],
      [
        'Write B on the larger side',
        'The majority works as usual. It has filled position 2 with ∅, where n1 and n2 still hold their votes for A.',
      ],
      [
        'Heal the network',
        'n1 and n2 have replaced A with the entries that the majority chose. All logs are equal again.',
      ],
    ],
    experiment: 'Click the lines to cut the group into parts of two, two and one. Can anyone write?',
    question: 'n1 and n2 had A on their disks, and A was thrown away. Has the system lost a write?',
    answer:
      'No. A had two votes, so it was never chosen, and its client was never told that it had succeeded. Paxos keeps every chosen value, and acknowledges only those.',
  },
  unanimity: {
    title: 'Why everyone must agree',
    intro: [
      'Alice pays 10 each to Bob and Carol. The data are divided into parts called shards, and the three accounts are in three of them. Either all accounts change, or none. A coordinator first asks the shards to prepare: to check their part, lock it, and vote.',
      'In Paxos all nodes hold the same data, so a majority can speak for the rest. Here each shard holds different data, so every vote counts. One shard of each transaction is its anchor, here Alice’s. The anchor checks its own part last, and stores the decision.',
    ],
    steps: [
      [
        'Start a transfer',
        'The shards of Bob and Carol have locked the accounts, and vote yes. No balance has changed yet.',
      ],
      [
        'Commit',
        'With both votes in hand, the coordinator asked the anchor to commit. Then it told the others, and they released their locks.',
      ],
      [
        'Transfer again while Carol pays Dave',
        'Carol’s payment stays within one shard, needs no coordinator, and won the race. The balance that the transfer had read is now stale, so her shard votes no. Bob’s shard votes yes.',
      ],
      [
        'Abort',
        'One no aborts the whole transfer. Bob’s lock is gone, his balance is as before, and the total is still 400.',
      ],
    ],
    experiment:
      'Start a transfer, and delay one `yes`. Does anything commit before it arrives? Then repeat a `commit`: is anyone paid twice?',
    question: 'Two of three shards are ready to commit. That is a majority. Why not commit?',
    answer:
      'The third shard holds data that the other two do not have. Alice would pay 20, Bob would get 10, and Carol would get nothing. A majority can stand in for a missing copy, but not for a missing part.',
  },
  'plain-commit': {
    title: 'A coordinator dies: the textbook',
    intro: [
      'This chapter runs two-phase commit as textbooks teach it, not Synod’s code. The coordinator collects the votes, and stores the decision on its own disk.',
      'Each storage node is a participant. A participant that has voted yes has given up its right to decide. It must keep its locks until it learns the outcome.',
    ],
    steps: [
      ['Start a transfer', 'All three participants have locked their accounts. Their votes are on the way.'],
      [
        'Crash the coordinator, wait 8 seconds',
        'The participants ask again and again, and nobody answers. The accounts stay locked, for as long as the coordinator is down.',
      ],
      [
        'Restart the coordinator',
        'The coordinator found no decision on its disk, so it answered “abort”. Only this one machine could end the wait.',
      ],
    ],
    experiment:
      'Start a transfer, lose one `commit`, and crash the coordinator. Now some accounts have changed, and one is still locked.',
    question: 'Why can a participant not simply abort after a timeout?',
    answer:
      'The coordinator may have decided to commit just before it died, and another participant may have applied that commit. A participant that aborted would then undo only its own part of the transfer.',
  },
  'synod-commit': {
    title: 'A coordinator dies: Synod',
    intro: [
      'The same crash, now with Synod’s code. The coordinator stores nothing. The decision is one record at the anchor, Alice’s shard. Like every shard, the anchor is a Paxos group with a copy on each storage node. The picture shows an account only at its shard’s leader.',
      'A shard that waits too long asks the anchor. After five seconds without a decision, it asks the anchor to abort. The first decision that reaches the record stands.',
    ],
    steps: [
      ['Start a transfer', 'The accounts of Bob and Carol are locked. The votes are on the way.'],
      [
        'Crash the coordinator',
        'The shards asked the anchor, and heard “undecided”. After five seconds they had the anchor record an abort. The locks are gone, and the coordinator is still dead.',
      ],
      [
        'Restart the coordinator',
        'The new process knows nothing. When the client asked for the outcome, the process read it from the anchor. Any other coordinator could have done the same.',
      ],
      [
        'Transfer again, up to the commit',
        'The anchor has committed: Alice has paid. The accounts of Bob and Carol are still locked, and the money has not arrived.',
      ],
      [
        'Crash the coordinator again',
        'The shards asked the anchor, heard “committed”, and finished the transfer by themselves.',
      ],
    ],
    experiment:
      'Restart the chapter. After step 1, crash the coordinator and storage-1, which leads the anchor. Are the locks still released?',
    question:
      'The coordinator was only slow. Its commit reaches the anchor just after a shard’s request to abort. What happens?',
    answer:
      'The transaction aborts everywhere. The anchor’s record takes only the first decision, and answers the late commit with “aborted”. A wrong guess about a crash costs a retry, never money.',
  },
  ring: {
    title: 'The ring',
    intro: [
      'Which node stores which data? The simple rule, `hash mod n`, has a flaw: when the number of nodes n changes, nearly everything gets a new node.',
      'Consistent hashing puts nodes and data on one circle, each at the position of its hash. Here the dots are 64 shards of data. A shard belongs to the next node clockwise.',
    ],
    steps: [
      [
        'Add node E',
        'E took over the arc just before its position. Only the circled shards moved, and all of them moved to E. Compare their number with `hash mod n`.',
      ],
      ['Remove node B', 'The shards of B went to the next node clockwise. No other shard moved.'],
    ],
    experiment:
      'Before you remove another node, predict which node will get its shards. Another seed gives the nodes other positions.',
    question:
      'A tenth node joins nine others. About what share of the data moves on a ring, and what share with `hash mod n`?',
    answer:
      'On a ring, a tenth on average: just the share of the new node. With `hash mod n`, about nine tenths, because a hash rarely has the same remainder for 9 and for 10.',
  },
  'virtual-nodes': {
    title: 'Virtual nodes',
    intro: [
      'Four random points rarely cut a circle into four equal arcs. Look at the table: one node holds far more than another.',
      'So each node takes many positions, called virtual nodes. Long and short arcs then average out. Synod gives each node 256.',
    ],
    steps: [
      [
        'Give each node 8 positions',
        'Each node now owns several arcs, all around the circle. Eight are still too few for equal shares.',
      ],
      [
        'Give each node 256 positions',
        'Each node owns close to a quarter of the circle. The numbers of shards still differ, because 64 is a small sample. Synod therefore also caps the number of shards on each node.',
      ],
      ['Remove node B', 'B had many different neighbours, so all other nodes share its load.'],
    ],
    experiment: 'Go back to one position for each node, and remove a node. How many nodes share its load now?',
    question: 'One machine has twice the disk space of the others. How can it get twice the data?',
    answer:
      'Give it twice as many virtual nodes. It then owns about twice as much of the circle. Synod calls this factor the weight of a node.',
  },
  'node-leaves': {
    title: 'A node leaves',
    intro: [
      'The ring only says where data should be. In a running cluster, the data must also get there. Here four storage nodes hold four shards, and each shard is a Paxos group of three replicas.',
      'A move changes the members of one group. The new replica starts as a learner, which copies the log but does not count towards a majority. The old replica leaves only after the new one votes.',
    ],
    steps: [
      [
        'Ask storage-4 to leave',
        'Synod picked a new node for each replica on storage-4. One shard has voted to add its learner.',
      ],
      [
        'Copy the data',
        'A learner has caught up, and takes the vote of the old replica. For a moment its shard needs a majority of the old voters and a majority of the new ones.',
      ],
      [
        'Finish the moves',
        'storage-4 is empty, and can be switched off. Only its replicas moved. No shard ever had fewer than three voters.',
      ],
    ],
    experiment:
      'Restart the chapter. After step 1, crash the node that has a learner, and restart it later. Does the move go on?',
    question: 'Why not remove the old replica first, and add the new one afterwards?',
    answer:
      'The shard would have only two replicas while the data is copied, and a majority of two is two. One crash during that time would stop the shard.',
  },
  'shard-splits': {
    title: 'A shard splits',
    intro: [
      'A large or busy shard gives some of its keys to a child, which is a new Paxos group. Each step is in the log of one of the two, so any leader can finish the split.',
    ],
    steps: [
      [
        'Split Alice’s shard',
        'Shard 5 is the child; shard 4 is kept for collections. The parent still serves Alice, and records which rows change.',
      ],
      [
        'Copy the rows',
        'The parent has given up Alice’s key, and the child does not own it yet. Requests for the key wait.',
      ],
      ['Crash the parent’s leader', 'A new leader found the split in the log, and finished it.'],
      ['Transfer money', 'The client found Alice in shard 5. No money was lost.'],
    ],
    experiment: 'Restart the chapter, and start a transfer after step 1. Does the child get the new balance?',
    question: 'Why does the parent give up the keys before the child takes them?',
    answer:
      'Two logs cannot change at the same moment. With no owner, a write only waits. With two owners, Alice could spend her money twice.',
  },
  'map-reduce': {
    title: 'Map, shuffle, reduce',
    intro: [
      'This job counts the words in six lines. A map task turns one line into pairs such as `cat:1`. A reduce task adds up the pairs of some words. The hash of a word decides which reduce task gets it.',
      'The master only hands out tasks. The pairs stay on the worker that made them, until a reduce task fetches them. That step is the shuffle.',
    ],
    steps: [
      [
        'Start the job',
        'Each worker has finished one map task, and gets the next one. Map tasks need nothing from each other.',
      ],
      [
        'Shuffle',
        'All maps are done, so the reduce tasks have started. The pairs travel from worker to worker, not through the master.',
      ],
      [
        'Reduce',
        'Each word has reached exactly one reduce task, so each count is complete. The result equals that of a simple loop.',
      ],
    ],
    experiment: 'Start the job again. Crash the master half-way, and restart it. Does any task run twice?',
    question: 'Why can no reduce task finish before the last map task has finished?',
    answer:
      'Any line may contain any word. Until the last map is done, a reduce task cannot know that it has all pairs of its words, and its counts could be too low.',
  },
  straggler: {
    title: 'A straggler',
    intro: [
      'A job is as slow as its slowest task. A machine with a failing disk does not crash; it only crawls. A task on such a machine is called a straggler.',
      'The master compares each running task with the tasks that have finished. If one is far behind, the master starts it a second time on an idle worker, as a backup. The first report to arrive wins.',
    ],
    steps: [
      [
        'Slow down worker-3, start the job',
        'worker-3 is twenty times slower. The others have done four tasks while it is still on its first.',
      ],
      ['Wait for the master to notice', 'After two seconds, the master sends the same task to a second worker.'],
      ['Let them race', 'The backup has won. The master keeps its result, and stops the slow attempt.'],
      ['Repair worker-3, finish the job', 'One task was started twice, but each word was counted once.'],
    ],
    experiment: 'Slow down all three workers, and start the job again. Does the master start backups now?',
    question: 'Both attempts of a task finish at the same moment. Are its words counted twice?',
    answer:
      'No. The master records the first report that it receives, and gives the reduce tasks only that attempt’s output. The other output is deleted.',
  },
  'lost-worker': {
    title: 'A lost worker',
    intro: [
      'MapReduce does not replicate the output of a map task. The output lies on one worker, and dies with that worker.',
      'The job’s input and the output of reduce tasks lie in shared storage, which outlives any worker. The same input gives the same output, so the master repairs the loss by running the map task again.',
    ],
    steps: [
      ['Start the job', 'worker-1 has finished one map task, and is running a second.'],
      [
        'Crash worker-1',
        'worker-1 has not answered for a second, so the master has given up on it. Both of its tasks must run again, even the finished one.',
      ],
      [
        'Finish the job',
        'Two workers completed the job. The table shows which tasks needed a second attempt. The counts are exact.',
      ],
    ],
    experiment: 'Start the job again, and crash a worker during the shuffle. Which tasks run again?',
    question: 'Why must a finished map task run again when its worker dies, but not a finished reduce task?',
    answer:
      'A map task keeps its output on its own worker, where nobody can fetch it any more. A reduce task writes its output to shared storage, which outlives the worker.',
  },
  free: {
    title: 'A cluster of your own',
    intro: [
      'Here is the whole store: three consensus members, three storage nodes and a spare, two coordinators and two clients. The consensus members place the shards, and give every transaction its timestamp. Each shard has three replicas; the picture shows an account at its shard’s leader.',
      'Start transfers, and break whatever you like. Without a planted bug, you can stop this cluster, but whenever nothing is locked, the total will be 400.',
    ],
    steps: [],
    experiment:
      'Click storage-4 to add it, and crash another storage node while replicas move. Or start a transfer, and crash its coordinator after the votes.',
    question: 'What is the smallest number of crashed servers that stops all of Alice’s transfers?',
    answer:
      'Two: two consensus members, two of the three storage nodes, or both coordinators. The first two cases leave a Paxos group without a majority. The cluster continues when one of the two returns.',
  },
};
