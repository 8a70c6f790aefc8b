// `cluster up`: starts a whole cluster on this machine. It begins a new one, uses a directory that
// was kept, or restarts the missing parts of a running one.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <csignal>
#include <filesystem>
#include <memory>
#include <optional>
#include <utility>

#include "agent_resources.hpp"
#include "cli.hpp"
#include "cluster/agent.hpp"
#include "cluster_starter.hpp"
#include "contexts.hpp"
#include "daemons/daemon.hpp"
#include "local_addresses.hpp"
#include "local_cluster.hpp"
#include "ordered_shutdown.hpp"
#include "rescue/copied_cluster.hpp"
#include "secure_cluster.hpp"
#include "stop_cluster.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

// Bind mounts on a local cluster work as they do in Docker.
std::string host_path_setting(const std::string& path) {
  return std::filesystem::absolute(path).string() + (path.ends_with(":map-ids") ? "" : ":map-ids");
}

struct UpOptions {
  std::string directory;
  std::uint32_t masters = 3;
  std::uint32_t agents = 0;  // Counts only if it is given.
  bool keep = false;
  bool insecure = false;
  bool follow_links = false;
  double agent_cpus = 0;  // 0: an equal share of the machine.
  double agent_mem = 0;
  std::vector<std::string> host_paths;  // Tasks may use these files of the machine.
  std::uint16_t http_port = 0;          // The first master's port; 0: 5050 if it is free, else any.
  std::string zookeeper;
  Duration agent_timeout = std::chrono::seconds(15);
  Duration reclaim_after = AgentOptions().reclaim_after;
  Duration timeout = std::chrono::seconds(60);
  std::string log_level = "info";
  std::vector<std::string> given;  // "--keep" and others.
};

namespace fs = std::filesystem;

constexpr Duration stop_max = std::chrono::seconds(5);

// Clients of Mesos look for the first master and the first agent at these ports.
constexpr std::uint16_t usual_http_of_master = 5050;
constexpr std::uint16_t usual_http_of_agent = 5051;

std::uint64_t choose_first_port() {
  return task_port_min + random_number() % (task_port_end - task_ports - task_port_min);
}

AgentShares shares_of(const UpOptions& options) {
  AgentShares shares{.cpus = options.agent_cpus, .mem = options.agent_mem};
  if (std::ranges::count(options.given, "--agents") > 0) shares.agents = options.agents;
  return shares;
}

// True for the files that an `up` leaves if it is interrupted before it has described the cluster.
bool is_left_over(const std::string& name) {
  return name == ".lock" || name.starts_with("cluster.json.");
}

Result<LocalCluster> new_cluster(const UpOptions& options, const std::string& directory) {
  std::error_code failure;
  for (const auto& entry : fs::directory_iterator(directory, failure)) {
    if (is_left_over(entry.path().filename().string())) continue;
    return Error{Errc::already_exists, directory +
                                           " is not empty and holds no cluster; choose another "
                                           "directory with --dir"};
  }
  LocalCluster cluster;
  cluster.directory = directory;
  cluster.keep = options.keep;
  cluster.insecure = options.insecure;
  std::uint64_t uid = 0;
  while (uid == 0) uid = random_number();
  cluster.cluster = ClusterUid(uid);
  std::vector<std::uint16_t> taken;
  if (options.http_port != 0) taken.push_back(options.http_port);
  auto make = [&](const char* kind, std::uint32_t number) -> Result<LocalDaemon> {
    auto port = take_free_port(taken);
    if (!port) return std::move(port).error();
    return LocalDaemon{.name = fmt::format("{}-{}", kind, number),
                       .number = number,
                       .endpoint = {.host = "127.0.0.1", .port = *port},
                       .settings = {"--log-level", options.log_level},
                       .process = {}};
  };
  for (std::uint32_t number = 1; number <= options.masters; ++number) {
    auto master = make("master", number);
    if (!master) return std::move(master).error();
    const bool is_chosen = number == 1 && options.http_port != 0;
    auto http = is_chosen
                    ? Result<std::uint16_t>(options.http_port)
                    : take_free_port(taken, number == 1 ? usual_http_of_master : std::uint16_t{0});
    if (!http) return std::move(http).error();
    master->settings.insert(
        master->settings.end(),
        {"--agent-timeout", to_text(options.agent_timeout), "--http",
         to_string(Endpoint{.host = "127.0.0.1", .port = *http}), "--http-optional"});
    if (!options.zookeeper.empty())
      master->settings.insert(master->settings.end(), {"--zk", options.zookeeper});
    cluster.masters.push_back(*std::move(master));
  }
  const std::uint64_t first_port = choose_first_port();
  const AgentShares shares = shares_of(options);
  for (std::uint32_t number = 1; number <= shares.count(); ++number) {
    auto agent = make("agent", number);
    if (!agent) return std::move(agent).error();
    auto http = take_free_port(taken, usual_http_of_agent);
    if (!http) return std::move(http).error();
    if (std::ranges::count(options.given, "--reclaim-after") > 0)
      agent->settings.insert(agent->settings.end(),
                             {"--reclaim-after", to_text(options.reclaim_after)});
    agent->settings.insert(
        agent->settings.end(),
        {"--resources", shares.resources_of(number, directory, first_port), "--no-cpu-quota",
         "--http", to_string(Endpoint{.host = "127.0.0.1", .port = *http}), "--http-optional"});
    for (const std::string& path : options.host_paths) {
      agent->settings.insert(agent->settings.end(), {"--host-path", host_path_setting(path)});
    }
    cluster.agents.push_back(*std::move(agent));
  }
  return cluster;
}

// Returns the cluster in the directory. None if a new one must be made there.
Result<std::optional<LocalCluster>> known_cluster(const std::string& directory) {
  auto known = load_local_cluster(directory);
  if (!known || !*known) return known;
  LocalCluster& cluster = **known;
  if (!cluster.is_over) return known;
  // A `down` was interrupted while it removed the directory.
  if (const auto volumes = volumes_on_disk(cluster); !volumes.empty()) {
    return Error{Errc::already_exists,
                 fmt::format("an interrupted `cluster down` has left {} in {}; save what you need, "
                             "then run `cluster down --yes`",
                             count_of(volumes.size(), "volume"), directory)};
  }
  find_processes(cluster);
  stop_cluster(cluster, stop_max);
  if (auto emptied = empty_local_cluster(cluster); !emptied) return std::move(emptied).error();
  return std::optional<LocalCluster>();
}

// Returns the options that differ from those with which the cluster was made.
std::vector<std::string> differing_options(const LocalCluster& cluster, const UpOptions& options) {
  std::vector<std::string> differing;
  AgentShares same_agents = shares_of(options);
  same_agents.agents = static_cast<std::uint32_t>(
      std::ranges::count(cluster.agents, false, &LocalDaemon::is_of_pool));
  auto check = [&](const std::string& name, bool differs) {
    bool is_given =
        std::find(options.given.begin(), options.given.end(), name) != options.given.end();
    if (is_given && differs) differing.push_back(name);
  };
  auto differs_at = [](const std::vector<LocalDaemon>& daemons, const char* flag,
                       const std::string& wanted) {
    return !daemons.empty() && daemons.front().value_of(flag) != wanted;
  };
  check("--insecure", options.insecure != cluster.insecure);
  check("--masters", options.masters != cluster.masters.size());
  check("--agents", options.agents != same_agents.count());
  if (same_agents.count() > 0) {
    auto has = Resources::parse(cluster.agents.front().value_of("--resources"));
    auto wanted = Resources::parse(same_agents.resources_of(1, cluster.directory, task_port_min));
    check("--agent-cpus", has && wanted && has->cpus() != wanted->cpus());
    check("--agent-mem", has && wanted && has->mem() != wanted->mem());
  }
  check("--agent-timeout",
        differs_at(cluster.masters, "--agent-timeout", to_text(options.agent_timeout)));
  check("--reclaim-after",
        differs_at(cluster.agents, "--reclaim-after", to_text(options.reclaim_after)));
  check("--zk", differs_at(cluster.masters, "--zk", options.zookeeper));
  check("--log-level", differs_at(cluster.masters, "--log-level", options.log_level));
  return differing;
}

std::string parts_of(const LocalCluster& cluster) {
  return count_of(cluster.masters.size(), "master") + " and " +
         count_of(cluster.agents.size(), "agent");
}

Result<void> check_same_options(const LocalCluster& cluster, const UpOptions& options) {
  const auto differing = differing_options(cluster, options);
  if (differing.empty()) return {};
  return Error{
      Errc::already_exists,
      fmt::format(
          "there is a cluster in {} already, of {}; {} cannot change it. Leave {} out to "
          "use this one. For another cluster: --dir DIRECTORY, or `cluster down --yes` first{}",
          cluster.directory, parts_of(cluster), fmt::join(differing, ", "),
          differing.size() == 1 ? "it" : "them", cluster.keep ? " and remove the directory" : "")};
}

// A master gets the port of `--http-port` whenever it starts.
Result<void> apply_http_port(LocalDaemon& master, std::uint16_t port) {
  const auto now = master.http();
  if (port == 0 || !now || now->port == port) return {};
  if (master.runs()) {
    return Error{Errc::conflict,
                 fmt::format("--http-port cannot take effect, because {} is running with port {}; "
                             "first stop the cluster with `cluster down --keep`",
                             master.name, now->port)};
  }
  master.move_http(port);
  return {};
}

// Stops the agents that lack a path, so that they start with it. Their tasks continue.
void add_host_paths(LocalCluster& cluster, const std::vector<std::string>& paths) {
  std::vector<Process> stopping;
  for (LocalDaemon& agent : cluster.agents) {
    const std::size_t before = agent.settings.size();
    for (const std::string& given : paths) {
      const std::string path = host_path_setting(given);
      if (std::ranges::count(agent.settings, path) == 0)
        agent.settings.insert(agent.settings.end(), {"--host-path", path});
    }
    if (agent.settings.size() == before || !agent.runs()) continue;
    send_signal(agent.process, SIGTERM);
    stopping.push_back(agent.process);
  }
  if (stopping.empty()) return;
  say("restarting the agents with the new --host-path; their tasks keep running");
  end_all(stopping, stop_max);
  find_processes(cluster);
}

std::size_t say_what_starts(const LocalCluster& cluster, bool is_new) {
  std::vector<std::string> missing;
  for (const auto* daemons : {&cluster.masters, &cluster.agents}) {
    for (const auto& daemon : *daemons) {
      if (!daemon.runs()) missing.push_back(daemon.name);
    }
  }
  const std::size_t all = cluster.masters.size() + cluster.agents.size();
  if (missing.empty()) {
    say(fmt::format("the cluster in {} is running already: {}; `cluster down` stops it",
                    cluster.directory, parts_of(cluster)));
  } else if (missing.size() == all) {
    say(fmt::format("{} {} in {}", is_new ? "starting" : "starting again", parts_of(cluster),
                    cluster.directory));
  } else {
    for (const auto& name : missing) say(name + " is not running: starting it again");
  }
  return all - missing.size();
}

Result<void> upgrade_daemons(LocalCluster& cluster, Duration timeout) {
  const auto outdated = ClusterStarter(cluster, timeout).outdated_daemons();
  if (!outdated) return outdated.error();
  for (LocalDaemon* daemon : *outdated) {
    say(daemon->name + " runs an earlier version: restarting it; tasks keep running");
    if (auto done = ClusterStarter(cluster, timeout).restart(*daemon); !done) return done;
  }
  return {};
}

void say_how_to_use(const LocalCluster& cluster) {
  const std::string context = default_context();
  const bool is_default = context == Contexts::local && cluster.directory == chosen_directory("");
  if (context != Contexts::local)
    say("note: commands without --dir still use the context '" + context + "'");
  say("to name them: --master " + to_string(cluster.masters.front().endpoint) +
      (cluster.insecure ? " --insecure" : " --certs " + shell_word(cluster.client_certificate())));
  std::string all;
  for (const LocalDaemon& master : cluster.masters) {
    if (const auto http = master.http()) all += (all.empty() ? "" : ",") + to_string(*http);
  }
  if (!all.empty()) {
    const std::string http = all.substr(0, all.find(','));
    say("web UI: http://" + http + "/ui/");
    if (has_adapters()) {
      say("for tools of Mesos: http://" + http);
      say("for its frameworks, such as Spark: --master mesos://" + all);
    }
  }
  say(fmt::format("try: {} run{} -- echo hello", called_name(),
                  is_default ? "" : " --dir " + shell_word(cluster.directory)));
}

int cmd_up(const UpOptions& options) {
  std::string directory = chosen_directory(options.directory);
  auto lock = DirectoryLock::take(directory);
  if (!lock) return fail(lock.error());
  auto known = known_cluster(directory);
  if (!known) return fail(known.error());
  const bool is_new = !*known;
  auto made = is_new ? new_cluster(options, directory) : Result<LocalCluster>(**std::move(known));
  if (!made) return fail(made.error());
  LocalCluster& cluster = *made;
  LeaderNews news;
  if (!is_new) {
    if (auto same = check_same_options(cluster, options); !same) return fail(same.error());
    find_processes(cluster);
    auto settled = settle_copy(cluster, options.follow_links);
    if (!settled) return fail(settled.error());
    news.is_copied = *settled;
    if (auto applied = apply_http_port(cluster.masters.front(), options.http_port); !applied)
      return fail(applied.error());
    add_host_paths(cluster, options.host_paths);
  }
  const std::size_t alive = say_what_starts(cluster, is_new);
  const bool was_kept = std::exchange(cluster.keep, cluster.keep || options.keep);
  if (alive == cluster.masters.size() + cluster.agents.size()) {
    const auto saved = cluster.keep == was_kept ? Result<void>() : save_local_cluster(cluster);
    if (!saved) return fail(saved.error());
    if (auto done = upgrade_daemons(cluster, options.timeout); !done) return fail(done.error());
    return start_dependent_services(cluster) ? 0 : 1;
  }

  if (!is_new) {
    auto moved = settle_addresses(cluster);
    if (!moved) return fail(moved.error());
    news.moved = *std::move(moved);
  }
  if (auto settled = settle_http(cluster); !settled) return fail(settled.error());
  // This is saved before anything else is created, so that after an interruption `up` and `down`
  // still know the cluster.
  if (auto saved = save_local_cluster(cluster); !saved) return fail(saved.error());
  if (auto secured = secure_cluster(cluster); !secured) return fail(secured.error());

  ClusterStarter starter(cluster, options.timeout);
  if (auto up = starter.bring_up(news); !up) {
    if (alive == 0) stop_cluster(cluster, stop_max);
    return fail(up.error());
  }
  std::string masters;
  for (const auto& endpoint : cluster.master_endpoints()) {
    masters += (masters.empty() ? "" : ",") + to_string(endpoint);
  }
  say(fmt::format("the cluster is up ({}): masters {}", starter.elapsed(), masters));
  // Whoever stops one daemon at a time decides when the others follow.
  if (alive > 0) {
    const auto outdated = starter.outdated_daemons();
    if (!outdated) return fail(outdated.error());
    for (const LocalDaemon* daemon : *outdated)
      complain(daemon->name + " still runs an earlier version; repeat `cluster up` to upgrade it");
  }
  const bool is_complete = start_dependent_services(cluster);
  say_how_to_use(cluster);
  return is_complete ? 0 : 1;
}

}  // namespace

void add_up(CliCommand program) {
  const auto options = std::make_shared<UpOptions>();
  const CliCommand command = program.add("up", "Start a whole cluster on this machine",
                                         [options] { return cmd_up(*options); });
  command.note_given(options->given);
  command
      .number("--masters", options->masters, "How many masters; 3 survive the loss of one", 1,
              masters_max)
      .shows_default();
  command.number(
      "--agents", options->agents,
      "How many agents share the machine; default: 1, or 3 with --agent-cpus or --agent-mem", 0,
      64);
  command.option("--dir", options->directory,
                 "Directory for its state and logs; default: CLUSTER_DIR, else "
                 "~/.local/state/cluster");
  command.flag("--follow-links", options->follow_links,
               "Let a copied directory use volumes that are links to other places");
  command.flag("--keep", options->keep, "`cluster down` leaves the directory for the next `up`");
  command.flag("--insecure", options->insecure,
               "Plain text instead of TLS with certificates made for this cluster");
  command.amount("--agent-cpus", options->agent_cpus,
                 "CPUs that each agent offers; default: an equal share of the "
                 "machine, at least 1, and 3 in all without --agents",
                 Scalar::thousandths(1));
  command.space("--agent-mem", options->agent_mem,
                "Memory that each agent offers, in MiB or as in 2GiB; default: an "
                "equal share",
                Scalar::thousandths(1));
  command.option("--host-path", options->host_paths,
                 "A directory or file of this machine that tasks may use, also as root; may be "
                 "repeated, and added to an existing cluster");
  command.number("--http-port", options->http_port,
                 "Where the first master serves frameworks and tools of "
                 "Apache Mesos; default: 5050, if it is free",
                 1, 65'535);
  command.option(
      "--zk", options->zookeeper,
      "Register the masters in ZooKeeper, for tools that look there: zk://HOST:PORT/PATH");
  command.duration(
      "--reclaim-after", options->reclaim_after,
      "How long a task is observed before best-effort jobs may use what it leaves idle");
  command.duration("--agent-timeout", options->agent_timeout,
                   "How long an agent may be silent before its tasks are rescheduled",
                   {.least = agent_timeout_min});
  command.duration("--timeout", options->timeout, "How long to wait until the cluster is ready");
  add_log_level(command, options->log_level);
  command.footer(
      "Examples:\n"
      "  cluster up                       # three masters, one agent with the whole machine\n"
      "  cluster up --agents 3            # to try drains and failures of agents\n"
      "  cluster run -- echo hello        # finds the cluster by itself\n"
      "  cluster down                     # stops it; deletes volumes only if you agree\n"
      "  cluster up --masters 1 --agents 2 --dir /tmp/c --keep\n\n"
      "With the directory of a kept cluster, `up` continues that cluster. If some processes of a\n"
      "running cluster have died, `up` restarts them. If all run, it restarts those of an earlier\n"
      "version, one at a time; tasks keep running. Their logs are in DIR/log, certificates in\n"
      "DIR/certs. Commands find the cluster through --dir, or else in the default "
      "directory;\n"
      "to connect with --master, add --certs DIR/certs/client-local.");
}

}  // namespace cluster::app
