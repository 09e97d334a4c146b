import type { DoctorRule } from '../../src/api';

/** Advice of the doctor in Chinese. The rules in apps/cli/src/doctor have the English sentences. */
export const ZH_ADVICE: Readonly<Record<DoctorRule, string>> = {
  unreachable:
    '请启动集群，或更正 --endpoints 和 --certs-dir。若成员的磁盘已永久丢失，请参阅 docs/operate/repair.md 的“Disaster recovery”。',
  unreadable: '请检查用户和凭据。完整的诊断需要 root 角色。',
  'no-majority':
    '请启动已停止的共识成员。若它们仍在运行，请检查彼此的对等端口是否可达。若磁盘已丢失，请参阅 docs/operate/repair.md 的“Lost quorum”。',
  'machine-sick':
    '请检查这台机器的磁盘、处理器和网络。恢复正常一段时间后，它会重新担任领导者；参阅 docs/operate/repair.md 的“Sick machines”。',
  'nodes-out-of-reach': '集群本身可能正常。若通过端口转发访问，请加上 --tunnel；否则请检查防火墙和各节点的 --host。',
  'link-broken':
    '两端都在运行。请从两个方向检查它们之间的防火墙、路由和域名解析。修复之前，再有一处故障就可能使集群停止。',
  alarm:
    'NOSPACE：请释放磁盘空间，或删除键并压缩历史。CORRUPT：成员通常会在一分钟内自行修复。参阅 docs/operate/repair.md 的“Space”和“Alarms”。',
  'no-shards': '请按成员的 --founding-storage-nodes 启动足够数量的存储节点。',
  'shards-unavailable':
    '请用原有的数据目录启动这些分片的存储节点；synod shards 会列出它们。若磁盘已永久丢失，请参阅 docs/operate/repair.md 的“Disaster recovery”。',
  'shards-cannot-write':
    '写入需要共识领导者的时间戳，以及多数副本的磁盘。请用 synod shards 找到相关节点，检查其链路、磁盘和日志。',
  'under-replicated': '请启动缺失的存储节点，或添加新节点。synod moves 会显示进行中的修复。',
  'rows-disputed': '请用 synod disputes 查看这些行，再用 synod disputes settle NODE 指定数据正确的节点。',
  'comparison-pending': '比对会自动进行。只有分片的所有副本都在运行且没有争议的行时，比对才会结束。',
  'service-missing': '请启动缺少的服务。',
  'moves-paused': '请运行 synod moves resume。',
  cordoned: '维护完成后，请对这些名称运行 synod node uncordon。',
  'upgrade-pending': 'synod upgrade 会显示下一步。',
  'certificate-expiry': '请运行 synod certs renew（证书颁发机构用 synod certs rotate），并把文件复制给各持有者。',
  'mixed-releases': '请完成升级；参阅 docs/operate/upgrades.md。',
  'cluster-time': '请校正共识成员的时钟，并启动已停止的成员。集群时间不会倒退：超前时它以半速前进，直到时钟追上。',
  'clock-skew': '请在每台机器上运行时间同步服务。错误的时钟会误判证书，多数共识成员的时钟还会改变集群时间。',
  'backup-behind':
    '除非仍在保存全量备份，否则请查看备份进程的日志、检查存放位置并重新启动它。若已停用，请运行 synod backup forget PLACE。',
  'majority-on-one-machine':
    '请把共识成员和存储节点分布到至少三台机器上，并为每台机器的存储节点指定各自的 --zone；参阅 docs/operate/networks.md。',
  'split-held-up': '原因消除后，分裂会自动继续。synod shards 会显示进度。',
  'split-due': '请用 synod shards split 分裂这些分片。分裂不会拆开同一个哈希标签或队列，这类数据需要分散存放。',
  'node-down':
    '请查看该节点的日志；若它已停止，请启动它。若它仍在运行，请检查所在机器的防火墙和网络。若磁盘已丢失，请参阅 docs/operate/nodes.md。',
  'node-not-ready': '若节点刚刚启动，请稍候。否则请查看其日志，检查磁盘空间，并确认它能连接其他节点。',
  corruption: '当其他节点不再依赖它时，该节点会自行修复；日志会说明任何阻碍。请检查磁盘。',
  quarantine: '请检查磁盘，然后删除数据目录中的 harmed-N 目录。节点会拒绝第三次修复。',
  'disk-full': '请释放或扩充该节点的磁盘空间，之后它会自动追上。参阅 docs/operate/sizing.md 的“A full disk”。',
  'disk-nearly-full': '请扩充磁盘、删除键，或添加存储节点。synod usage 会显示空间的占用情况。',
  'quota-nearly-used': '请删除键，或调高 --quota-backend-bytes。若设置了 --auto-compaction-retention，请缩短或去掉它。',
  'slow-syncs': '写入要等待刷盘。请先用 synod top 查看负载；若负载不高，请换用更快的磁盘，或把其他负载移出这台机器。',
  overloaded:
    '请让该客户端减少同时发起的调用，或添加节点。synod top 会显示调用方；参阅 docs/operate/diagnose.md 的“Overload”。',
  'too-many-connections': '请在该来源查找只建立连接却不关闭的程序，或调高 ulimit -n。',
  'transactions-in-doubt': '协调者崩溃后，这种状态会在几秒内结束。若持续存在，请用 synod shards 找出没有领导者的分片。',
  'recent-errors': '请查看该节点的日志；synod doctor --report 会保存最近的日志行。',
  'history-grows':
    '当前设置关闭了历史压缩。若没有客户端需要旧的修订，请设置 SYNOD_AUTO_COMPACTION_RETENTION=1h 并逐个重启成员。',
  'dead-letters':
    '请在“队列”页查看错误，然后重试或删除这些死信；也可以运行 synod queue configure QUEUE --dead-letter-ttl 30d。',
  'queue-backlog':
    '请启动消费者，或恢复该队列。若不再需要它，请停止生产者和定时任务，并运行 synod queue purge QUEUE --all。',
  'many-queues':
    '请用 synod queue purge QUEUE --all 移除不再需要的队列。请使用 limitKey 或 group，而不是为每个租户建一个队列。',
  'wide-role': '若权限过宽，请运行 synod role revoke ROLE --namespace NAME。若确属有意，请为该命名空间单独建一个角色。',
  'stray-coordination-keys':
    'Synod 不使用这些键，删除它们不会改变任何权限。请以 root 身份用 etcdctl get --prefix --keys-only synod: 列出，再用 etcdctl del 删除。',
  'costly-query': '请在应用中为该查询声明索引、收窄条件，或降低运行频率。“负载”页会显示所有调用方和建议的索引。',
  contention: '计数器请使用 increment，缩短事务，或分散写入；参阅 docs/develop/transactions.md。',
  'namespace-nearly-full': '“用量”页会显示可以删除的数据；synod namespace quota NAME --size SIZE 可以调高配额。',
  'namespace-full': '请删除数据，或用 synod namespace quota NAME --size SIZE 调高配额。“用量”页会显示空间的占用情况。',
};
