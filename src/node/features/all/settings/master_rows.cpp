// The settings of a master.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <filesystem>

#include "cluster/rules.hpp"
#include "node/features/all/settings/conversion.hpp"

namespace cluster::node {
namespace {

constexpr std::uint64_t log_reserve_min = 64 << 20;
// At this rate, a new master gets the state of a million tasks within seconds.
constexpr std::uint64_t master_catch_up_rate = 128u << 20;

void add_founding_rows(SettingTable& table, SettingValues& values) {
  constexpr const char* enrolled = "`cluster create` or the join token supplies it";
  table.add("id", &values.founding.id, "The id of this initial member")
      .range(1)
      .not_for(NodeKind::machine, enrolled);
  table.add("members", &values.founding.members, "All initial members: 1=HOST:PORT,2=HOST:PORT,...")
      .not_for(NodeKind::machine, enrolled);
  table
      .add("cluster-id", &values.founding.cluster_id,
           "The cluster's id, the same for all initial members: 1 to 16 hexadecimal digits")
      .not_for(NodeKind::machine, enrolled);
  table
      .add("join", &values.founding.join,
           "Join a cluster with this token, printed by `cluster members add`")
      .secret(SettingRow::Secret::whole)
      .not_for(NodeKind::machine, enrolled);
  table
      .add("expect", &values.founding.expect,
           "Bootstrap a cluster of this many masters, including this one, that find each "
           "other; or join the one that is there")
      .range(1)
      .not_for(NodeKind::machine, enrolled);
  table
      .add("discover", &values.founding.discover,
           "Where other masters may be: HOST:PORT,..., file:PATH, dns:NAME:PORT or exec:COMMAND")
      .not_for(NodeKind::machine, enrolled);
  table
      .add("secret-file", &values.founding.secret_file,
           "A file with a secret that all masters share: at least 16 random bytes")
      .path()
      .not_for(NodeKind::machine, enrolled);
  table
      .add("secrets-key", &values.node.secrets_key_file,
           "A file with the key for secrets of tasks, the same for all masters; default: "
           "secrets.key in the directory of --certs")
      .path()
      .not_for(NodeKind::machine, enrolled);
}

void add_size_limit_rows(SettingTable& table, ClusterSizeLimits& limits) {
  const auto add = [&](const char* name, std::uint32_t& limit, const char* what,
                       const char* first) {
    table
        .add(name, &limit,
             fmt::format("Refuse more {}; 0: keep the cluster's limit, which is {} at first", what,
                         first))
        .range(0, 1'000'000'000);
  };
  add("max-agents", limits.agents, "agents", "10000");
  add("max-services", limits.services, "services", "10000");
  add("max-instances", limits.instances, "instances of services", "150000");
  add("max-jobs", limits.jobs, "unfinished jobs", "50000");
  add("max-tasks", limits.tasks, "unfinished tasks", "1000000");
  add("max-job-mib", limits.job_mib, "MiB of jobs in the masters' memory", "1024");
}

std::uint64_t default_log_reserve(const std::string& directory) {
  std::error_code ignored;
  const std::uint64_t capacity = std::filesystem::space(directory, ignored).capacity;
  if (capacity < log_reserve_min * 3 / 2) return 0;
  return capacity < 16 * log_reserve_min ? log_reserve_min : 2 * log_reserve_min;
}

}  // namespace

void add_master_rows(SettingTable& table, SettingValues& values) {
  values.node.log.election_timeout = std::chrono::milliseconds(600);
  table.begin(NodeSetting::Part::master, "Master");
  add_founding_rows(table, values);
  table
      .add("voters", &values.voters,
           "How many masters vote, while others stand by; the same on all masters")
      .range(1, 9)
      .shows_default()
      .only_for(NodeKind::machine, "--expect or --members gives the number of voters");
  table
      .add("agent-timeout", &values.node.agent_timeout,
           "How long an agent may be silent before its tasks are rescheduled")
      .at_least(std::chrono::milliseconds(200));
  table.add("agent-gone-after", &values.node.agent_gone_after,
            "How long an agent without needed volumes may be unreachable before it is declared "
            "gone; 0s: only an operator does that");
  table.add("partition-timeout", &values.node.partition_timeout,
            "How long no tasks are replaced when most agents fall silent together; 0s: "
            "eight agent timeouts");
  table
      .add("agent-loss-burst", &values.node.agent_loss_burst_percent,
           "The percentage of agents that may be declared unreachable at once; further ones follow "
           "at one per second")
      .range(0, 100)
      .shows_default();
  table.add("ping-interval", &values.node.ping_interval,
            "Time between two pings of an agent; 0s: a fifth of the agent timeout, at most 1s");
  table.add("offer-timeout", &values.node.offer_timeout,
            "How long a framework may keep an offer before it is rescinded; 0s: forever, but 20s "
            "in a project or among teams");
  table
      .add("job-history", &values.node.job_history,
           "Keep this many ended jobs, and as many ended runs of schedules; 0: keep the "
           "cluster's setting, at first 10000 small jobs")
      .range(0, rules::job_history_max);
  table.add("job-age", &values.node.job_age_max,
            "How long to keep an ended job, its outputs and the logs of its failures; 0s: keep the "
            "cluster's setting, at first 7 days");
  add_size_limit_rows(table, values.node.size_limits);
  table
      .add("election-timeout", &values.node.log.election_timeout,
           "How long a leader may be silent before the other masters elect a new one")
      .at_least(std::chrono::milliseconds(50));
  SettingRow& reserve =
      table
          .add("log-reserve", &values.node.log.reserved_bytes,
               fmt::format("Disk space that the master allocates in advance, to continue on a full "
                           "disk: 0, or at least 64MiB; default: {}",
                           values.is_machine() ? "128MiB, less on a disk below 1GiB" : "0"))
          .in_bytes();
  if (values.is_machine()) reserve.has_computed_default();
  table
      .add("snapshot-entries", &values.node.log.snapshots.after_entries,
           "Take a snapshot of the cluster's state, which replaces its "
           "log entries, after this many; also after 64 MiB of them")
      .range(1)
      .shows_default();
  table.add("digest-interval", &values.node.digest_interval,
            "Time between two comparisons of the masters' states; 0s: only in a new cluster");
}

Result<void> configure_master(const SettingValues& values, const NodePlace& place,
                              ConfiguredNode& configured) {
  NodeOptions& node = configured.node;
  LogOptions& log = node.log;
  log.catch_up_bytes_per_second = master_catch_up_rate;
  log.heartbeat_interval = std::min(log.heartbeat_interval, log.election_timeout / 5);
  if (log.reserved_bytes != 0 &&
      (log.reserved_bytes < log_reserve_min || log.reserved_bytes > log.store_bytes_max))
    return wrong_setting("log-reserve", "write 0, or from 64MiB to 64GiB");
  if (values.is_machine()) {
    if (node.ping_interval >= node.agent_timeout)
      return wrong_setting("ping-interval", "it must be shorter than --agent-timeout");
    node.listen = {machine_listen_host(values, place), values.port};
    configured.listeners["--port or --listen"] = node.listen;
    node.enrollment.advertise = {values.advertise, values.port};
    node.members.voters = values.voters;
    if (!values.given.contains("log-reserve"))
      log.reserved_bytes = default_log_reserve(place.directory);
    return {};
  }
  node.is_secrets_key_optional = node.secrets_key_file.empty();
  if (auto founded = configure_founding(values, node); !founded) return founded;
  if (values.listen.empty()) return {};
  const auto listen = parse_endpoint(values.listen);
  if (!listen) return wrong_setting("listen", listen.error().context);
  node.listen = configured.listeners["--listen"] = *listen;
  return {};
}

}  // namespace cluster::node
