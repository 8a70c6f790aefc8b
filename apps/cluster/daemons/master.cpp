// `cluster master`: runs one member of the cluster's Paxos group.
#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <memory>

#include "cli.hpp"
#include "cluster/certificates.hpp"
#include "cluster/credentials.hpp"
#include "cluster/formation.hpp"
#include "cluster/members.hpp"
#include "cluster/node_setup.hpp"
#include "daemon.hpp"
#include "gateway_options.hpp"
#include "input_file.hpp"
#include "login.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

constexpr Duration election_timeout_min = std::chrono::milliseconds(50);

struct MasterCommand {
  DaemonOptions daemon;
  // The three options of a founder. They are not needed if the directory already belongs to a
  // member.
  std::uint64_t id = 0;
  std::string members;  // 1=HOST:PORT,...
  std::string cluster_id;
  std::string join;  // The token of a new member.
  // For masters that find each other: their number, where to look, and their shared secret.
  std::size_t expect = 0;
  std::string discover;
  std::string secret_file;
  std::string secrets_key;  // Default: `secrets.key` beside the certificates, if it exists.
  std::string directory;
  std::string listen;
  HttpOptions http;
  LoginOptions login;
  Duration agent_timeout = std::chrono::seconds(15);
  Duration agent_gone_after{};
  Duration partition_timeout{};
  Duration ping_interval{};
  Duration offer_timeout{};
  std::uint32_t job_history = 0;
  ClusterSizeLimits size_limits;
  Duration election_timeout = master_election_timeout;
  std::uint64_t snapshot_entries = SnapshotPolicy{}.after_entries;
  std::uint64_t log_reserve = 0;
  Duration digest_interval = std::chrono::seconds(60);
};

// Parses "1=127.0.0.1:7001,2=...".
Result<std::vector<Peer>> parse_members(std::string_view text) {
  std::vector<Peer> members;
  for (std::size_t at = 0; at <= text.size();) {
    auto comma = std::min(text.find(',', at), text.size());
    std::string_view entry = text.substr(at, comma - at);
    at = comma + 1;
    auto wrong = [&](const std::string& what) {
      return Error{Errc::invalid_argument,
                   fmt::format("--members: '{}': {}; write ID=HOST:PORT", entry, what)};
    };
    auto equals = entry.find('=');
    if (equals == std::string_view::npos) return wrong("the id is missing");
    std::uint64_t id = 0;
    auto [end, failure] = std::from_chars(entry.data(), entry.data() + equals, id);
    if (failure != std::errc{} || end != entry.data() + equals || id == 0) {
      return wrong("an id is a number from 1 on");
    }
    auto endpoint = parse_endpoint(entry.substr(equals + 1));
    if (!endpoint) return Error{Errc::invalid_argument, "--members: " + endpoint.error().context};
    if (endpoint->port == 0) return wrong("a member's port cannot be 0");
    for (const Peer& other : members) {
      if (other.id.value() == id) return wrong("the id is there twice");
      if (other.endpoint == *endpoint) return wrong("the address is there twice");
    }
    members.push_back({.id = NodeId(id), .endpoint = *std::move(endpoint)});
  }
  return members;
}

// Reads a founder's three options, which must be given together.
Result<void> read_founding(const MasterCommand& command, LogOptions& log) {
  std::string missing;
  auto need = [&](bool is_given, const char* name) {
    if (!is_given) missing += (missing.empty() ? "" : ", ") + std::string(name);
  };
  need(command.id != 0, "--id");
  need(!command.members.empty(), "--members");
  need(!command.cluster_id.empty(), "--cluster-id");
  if (!missing.empty()) {
    return Error{Errc::invalid_argument,
                 missing +
                     " missing: a founder needs --id, --members and --cluster-id (`cluster "
                     "init` prints them), and a directory that is a member needs none of them"};
  }
  auto members = parse_members(command.members);
  if (!members) return std::move(members).error();
  log.self = NodeId(command.id);
  log.members = *std::move(members);
  bool is_member = std::any_of(log.members.begin(), log.members.end(),
                               [&](const Peer& peer) { return peer.id == log.self; });
  if (!is_member) {
    return Error{Errc::invalid_argument,
                 fmt::format("--id {} is not among --members {}", command.id, command.members)};
  }
  auto cluster = parse_cluster_uid(command.cluster_id);
  if (!cluster) {
    return Error{Errc::invalid_argument, "--cluster-id: " + cluster.error().context};
  }
  log.cluster = *cluster;
  return {};
}

std::string secrets_key_of(const MasterCommand& command) {
  const std::string& certificates = command.daemon.security.directory;
  if (!command.secrets_key.empty() || certificates.empty()) return command.secrets_key;
  return secrets_key_in(certificates);
}

Error wrong(std::string what) { return Error{Errc::invalid_argument, std::move(what)}; }

// Returns how an empty directory becomes a member's if masters find each other, else none.
Result<Formation> formation_of(const MasterCommand& command) {
  const bool is_told = command.id != 0 || !command.members.empty() || !command.cluster_id.empty() ||
                       !command.join.empty();
  const bool is_given =
      command.expect != 0 || !command.discover.empty() || !command.secret_file.empty();
  if (!is_given) return Formation{};
  if (is_told) {
    return wrong(
        "--expect is for masters that find each other: leave out --id, --members, --cluster-id and "
        "--join");
  }
  std::string missing;
  auto need = [&](bool is_there, const char* name) {
    if (!is_there) missing += (missing.empty() ? "" : ", ") + std::string(name);
  };
  need(command.expect != 0, "--expect");
  need(!command.discover.empty(), "--discover");
  need(!command.secret_file.empty(), "--secret-file");
  need(!command.listen.empty(), "--listen");
  if (!missing.empty()) {
    return wrong(missing +
                 " missing: masters that find each other need --expect, --discover, --secret-file "
                 "and --listen, the same on all machines but for the address");
  }
  auto discovery = Discovery::parse(command.discover);
  if (!discovery) return wrong("--discover: " + discovery.error().context);
  auto secret = read_secret(command.secret_file);
  if (!secret) return wrong("--secret-file: " + secret.error().context);
  return Formation::expect(command.expect, *std::move(discovery), *std::move(secret));
}

Result<NodeOptions> master_of(const MasterCommand& command) {
  NodeOptions master{.directory = command.directory,
                     .agent_timeout = command.agent_timeout,
                     .agent_gone_after = command.agent_gone_after,
                     .ping_interval = command.ping_interval,
                     .digest_interval = command.digest_interval,
                     .offer_timeout = command.offer_timeout,
                     .job_history = command.job_history,
                     .partition_timeout = command.partition_timeout,
                     .size_limits = command.size_limits};
  bool is_founder = command.id != 0 || !command.members.empty() || !command.cluster_id.empty();
  if (!command.join.empty()) {
    if (is_founder) {
      return Error{Errc::invalid_argument,
                   "--join is a newcomer's, and --id, --members and --cluster-id are a founder's: "
                   "the token says all of that; leave them out"};
    }
    auto token = parse_join_token(command.join);
    if (!token) return Error{Errc::invalid_argument, "--join: " + token.error().context};
    if (command.listen.empty()) {
      return Error{
          Errc::invalid_argument,
          "--join needs --listen HOST:PORT: the address that was given to `cluster members "
          "add`"};
    }
    master.log.join = command.join;
  } else if (is_founder) {
    if (auto read = read_founding(command, master.log); !read) return std::move(read).error();
  }
  auto formation = formation_of(command);
  if (!formation) return std::move(formation).error();
  const bool is_told = is_founder || !command.join.empty() || *formation;
  const auto known = NodeDirectory::inspect(command.directory);  // The node reports its errors.
  if (!is_told && known && known->is_new && !Credentials::exist_in(command.directory)) {
    return Error{Errc::invalid_argument,
                 command.directory +
                     " is no master's directory yet: give --expect, --discover, --secret-file and "
                     "--listen to find the others, --join TOKEN to join them, or a founder's words "
                     "as `cluster init` prints them"};
  }
  master.formation = *std::move(formation);
  const std::size_t founders = command.expect != 0 || !known ? command.expect : known->founders;
  if (founders != 0) master.members.voters = founders;
  if (!command.listen.empty()) {
    auto listen = parse_endpoint(command.listen);
    if (!listen) return Error{Errc::invalid_argument, "--listen: " + listen.error().context};
    master.listen = *std::move(listen);
  }
  master.secrets_key_file = secrets_key_of(command);
  master.is_secrets_key_optional = command.secrets_key.empty();
  master.log.snapshots.after_entries = command.snapshot_entries;
  master.log.reserved_bytes = command.log_reserve;
  master.log.catch_up_bytes_per_second = master_catch_up_rate;
  master.log.election_timeout = command.election_timeout;
  master.log.heartbeat_interval =
      std::min(master.log.heartbeat_interval, command.election_timeout / 5);
  return master;
}

int cmd_master(MasterCommand command) {
  auto master = master_of(command);
  if (!master) return fail(master.error());
  const auto used =
      use_identity(command.directory, {.secrets_key_file = command.secrets_key}, command.daemon);
  if (!used) return fail(used.error());
  auto gateway = gateway_of(command.http, command.daemon.security, 5050);
  if (!gateway) return fail(gateway.error());
  if (*gateway) {
    auto provider = provider_of(command.login);
    if (!provider) return fail(provider.error());
    (*gateway)->oidc = *std::move(provider);
    master->gateway = mesos_gateway(**std::move(gateway));
  }
  return run_daemon(*std::move(master), command.daemon);
}

}  // namespace

void add_master(CliCommand program) {
  const auto options = std::make_shared<MasterCommand>();
  const CliCommand command = program.add("master", "Run one master of a cluster, until SIGTERM",
                                         [options] { return cmd_master(*options); });
  command.number("--id", options->id, "The id of this initial member", 1);
  command.option("--members", options->members, "All initial members: 1=HOST:PORT,2=HOST:PORT,...");
  command.option("--cluster-id", options->cluster_id,
                 "The cluster's id, the same for all initial members: 1 to 16 hexadecimal digits");
  command.option("--join", options->join,
                 "Join a cluster with this token, printed by `cluster members add`");
  command.number("--expect", options->expect,
                 "Bootstrap a cluster of this many masters, including this one, that find each "
                 "other; or join the one that is there",
                 1);
  command.option(
      "--discover", options->discover,
      "Where other masters may be: HOST:PORT,..., file:PATH, dns:NAME:PORT or exec:COMMAND");
  command.option("--secret-file", options->secret_file,
                 "A file with a secret that all masters share: at least 16 random bytes");
  command.option("--secrets-key", options->secrets_key,
                 "A file with the key for secrets of tasks, the same for all masters; default: "
                 "secrets.key in the directory of --certs");
  command.option("--dir", options->directory, "The directory for this master's replica of the log")
      .required();
  command.option("--listen", options->listen,
                 "HOST:PORT to listen at, if not at this member's address");
  add_daemon_security(command, options->daemon);
  add_http(command, options->http, "127.0.0.1:5050");
  command.flag("--http-login", options->http.takes_logins,
               "With --http-tls: also admit browsers without a certificate; people log in");
  add_login(command, options->login);
  command.option("--zk", options->http.zookeeper,
                 "Register the masters in ZooKeeper too, for frameworks that look there: "
                 "zk://HOST:PORT,HOST:PORT/PATH");
  command.duration("--agent-timeout", options->agent_timeout,
                   "How long an agent may be silent before its tasks are rescheduled",
                   {.least = agent_timeout_min});
  command.duration("--agent-gone-after", options->agent_gone_after,
                   "How long an agent may be unreachable before it is declared gone; 0s: only an "
                   "operator does that");
  command.duration("--partition-timeout", options->partition_timeout,
                   "How long no tasks are replaced when most agents fall silent together; 0s: "
                   "eight agent timeouts");
  command.duration(
      "--ping-interval", options->ping_interval,
      "Time between two pings of an agent; 0s: a fifth of the agent timeout, at most 1s");
  command.duration("--offer-timeout", options->offer_timeout,
                   "How long a framework may keep an offer before it is rescinded; 0s: forever");
  command.number("--job-history", options->job_history,
                 "Keep this many ended jobs, and as many ended runs of schedules; 0: keep the "
                 "cluster's setting, which is 1000 at first",
                 0, rules::job_history_max);
  add_size_limits(command, options->size_limits);
  command.duration("--election-timeout", options->election_timeout,
                   "How long a leader may be silent before the other masters elect a new one",
                   {.least = election_timeout_min});
  add_log_reserve(command, options->log_reserve, "0");
  command
      .number("--snapshot-entries", options->snapshot_entries,
              "Take a snapshot of the cluster's state, which replaces its "
              "log entries, after this many; also after 64 MiB of them",
              1)
      .shows_default();
  command.duration(
      "--digest-interval", options->digest_interval,
      "Time between two comparisons of the masters' states; 0s: this master never starts one");
  add_dns_option(command, options->daemon.dns);
  add_log_level(command, options->daemon.log_level);
  command.footer(
      "Examples:\n"
      "  One master on this machine:\n"
      "    cluster master --id 1 --members 1=127.0.0.1:5050 --cluster-id c0ffee \\\n"
      "      --dir /var/lib/cluster/master --certs certs/member-1\n"
      "  The second of three initial members, as `cluster init` prints it:\n"
      "    cluster master --id 2 --members 1=10.0.0.1:7001,2=10.0.0.2:7001,3=10.0.0.3:7001 \\\n"
      "      --cluster-id c0ffee --dir /var/lib/cluster/m2 --certs /etc/cluster/certs\n"
      "  Each of three that find each other; one more started in this way joins them:\n"
      "    cluster master --expect 3 --discover dns:masters.example:7001 --secret-file secret \\\n"
      "      --listen 10.0.0.1:7001 --dir /var/lib/cluster/master --certs /etc/cluster/certs\n"
      "  A new master that joins with a token:\n"
      "    cluster master --join \"$(cluster members add 10.0.0.4:7001)\" \\\n"
      "      --listen 10.0.0.4:7001 --dir /var/lib/cluster/m4 --certs /etc/cluster/certs\n"
      "  Any of them, when it is restarted:\n"
      "    cluster master --dir /var/lib/cluster/m2 --certs /etc/cluster/certs\n\n"
      "A directory belongs to one member of one cluster; no other member can use it.\n"
      "Log lines go to standard error. `cluster up` does all of this for a local cluster.");
}

}  // namespace cluster::app
