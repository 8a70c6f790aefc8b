#include "client.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <filesystem>

#include "cluster/node_setup.hpp"
#include "cluster/workload_identity.hpp"
#include "contexts.hpp"
#include "input_file.hpp"
#include "local_cluster.hpp"
#include "project_option.hpp"
#include "security.hpp"
#include "several_contexts.hpp"
#include "system.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

Result<Security> security_for(const SecurityOptions& options) {
  auto named = named_security(options);
  if (!named || !std::holds_alternative<std::monostate>(*named)) return named;
  SecurityOptions by_variable{.directory = environment_variable("CLUSTER_CERTS")};
  auto found = named_security(by_variable);
  if (!found || !std::holds_alternative<std::monostate>(*found)) return found;
  return Error{Errc::invalid_argument,
               "masters that are named need certificates: --" + options.prefix +
                   "certs DIR or CLUSTER_CERTS (of a cluster that `up` started, "
                   "DIR/certs/client-local); or --insecure, where they speak plain text"};
}

// Returns the token that the options or the environment name, directly or by its file.
Result<std::string> token_of(const ConnectOptions& options) {
  std::string named = options.token;
  if (named.empty()) {
    named = environment_variable("CLUSTER_TOKEN");
    // In a task that is a piece of work, this variable has the piece's fencing token, a number.
    if (named.find_first_not_of("0123456789") == std::string::npos) return std::string();
  }
  // $(cat FILE) leaves the marks and spaces that some editors add.
  if (const auto text = decode_text(named)) named = without_spaces(*text);
  if (named.starts_with("cluster_")) return named;
  const auto text = read_text(named);
  std::string token(text ? without_spaces(*text) : std::string_view());
  if (token.starts_with("cluster_")) return token;
  return Error{Errc::invalid_argument,
               "a token begins with cluster_, or is the name of a file with one; " +
                   (text ? named + " has none" : text.error().context)};
}

Result<FoundCluster> named_cluster(const char* where, const std::string& text,
                                   const SecurityOptions& options) {
  if (auto path = unix_path({.host = text})) return cluster_at(*path);
  auto endpoints = parse_endpoints(text);
  if (!endpoints) {
    return Error{Errc::invalid_argument, std::string(where) + ": " + endpoints.error().context};
  }
  auto security = security_for(options);
  if (!security) return std::move(security).error();
  return FoundCluster{.masters = *std::move(endpoints),
                      .security = *std::move(security),
                      .certificates = environment_variable("CLUSTER_CERTS")};
}

Result<FoundCluster> cluster_of_context(const std::string& name, const ConnectOptions& options) {
  if (names_several_contexts(options))
    return Error{Errc::invalid_argument,
                 "only `status`, `services` and `deploy` take several contexts"};
  auto security = named_security(options.security);
  if (!security) return std::move(security).error();
  const bool uses_own = std::holds_alternative<std::monostate>(*security);
  const auto credentials = Contexts::open(name, uses_own ? options.timeout : Duration());
  if (!credentials) return credentials.error();
  if (uses_own) *security = credentials->tls();
  FoundCluster cluster{.masters = credentials->masters(), .security = *std::move(security)};
  if (uses_own) cluster.context = name;
  cluster.certificates = credentials->folder();
  if (options.masters.empty()) return cluster;
  auto named = parse_endpoints(options.masters);
  if (!named) return Error{Errc::invalid_argument, "--master: " + named.error().context};
  cluster.masters = *std::move(named);
  return cluster;
}

Result<FoundCluster> cluster_of_task(const WorkloadIdentity& identity,
                                     const ConnectOptions& options) {
  const auto named = named_security(options.security);
  if (!named) return named.error();
  if (!std::holds_alternative<std::monostate>(*named))
    return Error{Errc::invalid_argument,
                 "this task has an identity; to use other certificates, also name the masters with "
                 "--master"};
  FoundCluster cluster{.masters = identity.masters,
                       .security = identity.security,
                       .token_file = identity.token_file};
  if (unix_path(cluster.masters.front())) cluster.gate = cluster.masters.front();
  return cluster;
}

// Says how to continue a cluster that `up` started if none of its processes runs here.
std::string restart_hint(const std::string& directory) {
  if (directory.empty()) return {};
  auto cluster = load_local_cluster(directory);
  if (!cluster || !*cluster) return {};
  find_processes(**cluster);
  if ((*cluster)->running() != nullptr) return {};
  return "; none of them runs on this machine: `cluster up --dir " + shell_word(directory) +
         "` continues the cluster";
}

Result<FoundCluster> find_cluster_and_token(const ConnectOptions& options) {
  auto cluster = find_cluster(options);
  if (!cluster) return std::move(cluster).error();
  auto token = token_of(options);
  if (!token) return std::move(token).error();
  cluster->token = *std::move(token);
  cluster->project =
      options.project.empty() ? environment_variable("CLUSTER_PROJECT") : options.project;
  if (!cluster->token.empty()) {
    if (auto checked = check_privacy(*cluster, "the token"); !checked) return checked.error();
  }
  return cluster;
}

// Returns why the command would ignore one of the options, or an empty text.
std::string problem_of_client_options(CliCommand command, const ConnectOptions& options) {
  const SecurityOptions& tls = options.security;
  if ((!options.socket.empty() || unix_path({.host = options.masters})) &&
      !(tls.directory + tls.chain + tls.key + tls.authorities).empty())
    return "a node's socket uses no certificate; use --master HOST:PORT or --token to act as "
           "another user";
  if (options.project.empty()) return {};
  const ProjectUse use = project_use_of(command.path());
  if (use == ProjectUse::none)
    return "`" + command.path() + "` concerns the whole cluster; leave out --project";
  if (use == ProjectUse::argument && command.given("name") != options.project)
    return "the argument names the project " + command.given("name") + "; leave out --project";
  return {};
}

// The owner of a node or of a local cluster is in no team, and plain text has no permissions.
bool may_be_team_member(const FoundCluster& cluster, const SecurityOptions& named) {
  if (!cluster.token.empty()) return true;
  if (std::holds_alternative<Insecure>(cluster.security)) return false;
  return cluster.directory.empty() || !named.directory.empty() || !named.chain.empty();
}

}  // namespace

void add_client(CliCommand command, ConnectOptions& options) {
  command.before_run([command, &options] {
    options.defaults_to_own_project = project_use_of(command.path()) == ProjectUse::names;
    if (!options.directory.empty() && !(options.masters + options.socket).empty())
      complain("--dir has no effect beside --master or --socket");
    return problem_of_client_options(command, options);
  });
  const CliOption masters =
      command
          .option("-m,--master,--masters", options.masters,
                  "HOST:PORT of one or more masters, separated by commas, or unix:PATH; default: "
                  "--dir, else CLUSTER_MASTERS")
          .under("Which cluster");
  const CliOption socket =
      command
          .option(
              "--socket", options.socket,
              "Directory of a node on this machine that runs as the same user, or the socket in "
              "it; needs no certificates")
          .under("Which cluster")
          .excludes(masters);
  const CliOption directory =
      command
          .option("--dir", options.directory,
                  "Directory of a cluster that `up` started; default: CLUSTER_DIR, else "
                  "~/.local/state/cluster")
          .under("Which cluster");
  command
      .each(
          "--context",
          [&options](const std::string& name) {
            // A subcommand gets the options of its parent a second time.
            if (options.context != name)
              options.context += (options.context.empty() ? "" : ",") + name;
          },
          "A cluster of `cluster context list`; default: CLUSTER_CONTEXT, else the current one")
      .under("Which cluster")
      .not_empty()
      .excludes(socket)
      .excludes(directory)
      .completes({Names::contexts});
  command
      .option("--project", options.project,
              "Names and lists concern this project; default: CLUSTER_PROJECT, else your only one, "
              "else lists show all. Cluster-wide commands reject it")
      .under("Which cluster")
      .not_empty();
  command.duration("--timeout", options.timeout, "How long to look for a leader")
      .under("Which cluster");
  command
      .option("--token", options.token,
              "An access token from `cluster tokens make`, or a file with it; default: "
              "CLUSTER_TOKEN, else the certificate identifies you")
      .under("Security");
  add_security(command, options.security,
               "; default: CLUSTER_CERTS, else those of the cluster that `up` started");
}

void add_change_options(CliCommand command, ChangeOptions& options, bool has_revision) {
  if (has_revision) {
    command.number("--expect-revision", options.expected_revision,
                   "Fail unless the object has this revision; 0: unless it is absent");
  }
  command
      .option("--idempotency-key", options.idempotency_key,
              "A command that is repeated with the same key takes effect once")
      .not_empty();
}

CliCommand add_list(CliCommand parent, const std::string& words, const std::string& help,
                    int (*run)(const ListOptions&)) {
  const auto options = std::make_shared<ListOptions>();
  const auto list = [options, run] { return run(*options); };
  const auto describe = [&options](CliCommand command) {
    command.json(options->json);
    add_client(command, options->client);
  };
  const std::string name = words.substr(words.rfind(' ') + 1);
  const bool is_kind = name == words;
  const CliCommand command =
      is_kind ? parent.add_kind(name, help, list, describe) : parent.add(name, help, list);
  if (!is_kind) describe(command);
  command.footer(fmt::format("Examples:\n  cluster {0}\n  cluster {0} --json\n", words));
  return command;
}

FoundCluster cluster_at(const std::string& where) {
  // The path is made absolute, because the node that receives it runs in another directory.
  std::error_code ignored;
  const std::string path = std::filesystem::absolute(where, ignored).string();
  const bool is_directory = std::filesystem::is_directory(path, ignored);
  const Endpoint gate = unix_endpoint(is_directory ? node_socket_in(path) : path);
  return {.masters = {gate}, .security = Insecure{}, .gate = gate};
}

Result<void> check_privacy(const FoundCluster& cluster, const std::string& what) {
  if (!std::holds_alternative<Insecure>(cluster.security) || cluster.gate) return {};
  for (const Endpoint& master : cluster.masters) {
    if (is_loopback(master)) continue;
    return Error{Errc::invalid_argument,
                 fmt::format("{} would go to {} in plain text; use masters with TLS, or run this "
                             "on a master's machine with --socket DIR",
                             what, to_string(master))};
  }
  return {};
}

Result<FoundCluster> find_cluster(const ConnectOptions& options) {
  if (!options.socket.empty()) return cluster_at(options.socket);
  if (!options.context.empty() && options.context != Contexts::local)
    return cluster_of_context(options.context, options);
  if (!options.masters.empty()) {
    return named_cluster("--master", options.masters, options.security);
  }
  std::string named = environment_variable("CLUSTER_MASTERS");
  const bool is_chosen = !options.directory.empty() || !options.context.empty();
  if (!is_chosen && !named.empty()) {
    return named_cluster("CLUSTER_MASTERS", named, options.security);
  }
  if (!is_chosen && environment_variable("CLUSTER_CONTEXT").empty() &&
      environment_variable("CLUSTER_DIR").empty()) {
    const auto identity = find_workload_identity();
    if (identity) return cluster_of_task(*identity, options);
    if (identity.error().code != Errc::not_found) return identity.error();
  }
  if (const std::string context = default_context(); !is_chosen && context != Contexts::local)
    return cluster_of_context(context, options);
  std::string directory = chosen_directory(options.directory);
  auto cluster = load_local_cluster(directory);
  if (!cluster) return std::move(cluster).error();
  if (!*cluster) {
    const bool is_default =
        options.directory.empty() && environment_variable("CLUSTER_DIR").empty();
    const std::string node = is_default ? default_node_directory() : directory;
    if (Credentials::exist_in(node)) return cluster_at(node);
    return Error{Errc::not_found, "no cluster found in " + directory +
                                      "; start one with `cluster up`, log in to one with `cluster "
                                      "login`, or name its masters with "
                                      "--master HOST:PORT or CLUSTER_MASTERS, or a node's "
                                      "directory with --socket DIR"};
  }
  const bool has_copy = is_copy(**cluster);
  // If only some of the directories were copied, the other daemons may still run.
  if (has_copy) find_processes(**cluster);
  if (has_copy && (*cluster)->running() == nullptr) {
    return Error{Errc::not_found,
                 fmt::format("{} is a copy of another cluster's directory and does not run; "
                             "`cluster up --dir {}` makes it a cluster of its own",
                             directory, shell_word(directory))};
  }
  auto security = named_security(options.security);
  if (!security) return std::move(security).error();
  bool is_named = !std::holds_alternative<std::monostate>(*security);
  return FoundCluster{.masters = (*cluster)->master_endpoints(),
                      .security = is_named ? *std::move(security) : (*cluster)->security(),
                      .directory = directory,
                      .certificates = (*cluster)->client_certificate()};
}

Error with_project_hint(const Client& client, const std::string& name, Error error) {
  if (error.code != Errc::not_found) return error;
  const auto found = client.with_project("").job_api().resolve_name(name).get();
  if (found && *found != name && *found != error.reason.value("name")) {
    error.context += fmt::format("; project {} has one: write {}", project_of_name(*found), *found);
  } else if (!found && found.error().code == Errc::invalid_argument) {
    error.context += "; " + found.error().context;
  }
  return error;
}

std::string waiting_notice(const FoundCluster& cluster, Duration timeout) {
  std::string known;
  for (const auto& master : cluster.masters)
    known += (known.empty() ? "" : ", ") + to_string(master);
  return fmt::format("waiting for a master that leads (known: {}){}{}", known,
                     timeout > Duration{} ? ", at most " + to_text(timeout) : "",
                     restart_hint(cluster.directory));
}

Result<std::unique_ptr<CliClient>> CliClient::open(const ConnectOptions& options) {
  auto cluster = find_cluster_and_token(options);
  if (!cluster) return std::move(cluster).error();
  auto opened = open(*cluster, options.timeout);
  if (!opened || !options.defaults_to_own_project || !cluster->project.empty() ||
      !may_be_team_member(*cluster, options.security))
    return opened;
  Client& client = **opened;
  const auto caller = client.access_api().who_am_i().get();
  if (!caller) return caller.error();
  client = client.with_project(caller->project);
  (*opened)->cluster_.project = caller->project;
  return opened;
}

Result<std::unique_ptr<CliClient>> CliClient::open_for_daemon(const ConnectOptions& options,
                                                              LogSink& sink) {
  auto cluster = find_cluster_and_token(options);
  if (!cluster) return std::move(cluster).error();
  return open(*std::move(cluster), options.timeout, /*is_quiet=*/true, &sink);
}

Result<std::unique_ptr<CliClient>> CliClient::open(FoundCluster cluster, Duration timeout,
                                                   bool is_quiet, LogSink* sink) {
  // `--timeout 0s` gives up at once.
  ClientOptions options{.token = cluster.token,
                        .timeout = std::max(timeout, Duration(1)),
                        .token_file = cluster.token_file};
  if (cluster.gate) {
    options.socket = unix_path(*cluster.gate).value_or("");
  } else {
    options.masters = cluster.masters;
  }
  if (!is_quiet) {
    options.on_waiting = [cluster, timeout, has_said = std::make_shared<std::atomic<bool>>()] {
      if (!has_said->exchange(true)) complain(waiting_notice(cluster, timeout));
    };
  }
  auto threads = std::make_unique<Runtime>(Runtime::threads(
      {.security = cluster.security, .log_sink = sink, .deliver_on_node_thread = true}));
  auto client = Client::connect(*threads, std::move(options));
  if (!client) return std::move(client).error();
  *client = client->with_project(cluster.project);
  return std::unique_ptr<CliClient>(
      new CliClient(std::move(threads), *std::move(client), std::move(cluster), timeout));
}

Result<std::string> CliClient::name_to_read(const std::string& name) const {
  if (name.empty() || !cluster_.project.empty()) return name;
  auto found = job_api().resolve_name(name).get();
  if (found && *found != name) complain("showing " + *found);
  return found;
}

Result<std::string> CliClient::role_to_list(const std::string& role,
                                            const std::string& name) const {
  if (name.empty()) return role;
  const auto owned = project_api().get(name).get();
  if (!owned) return owned.error();
  if (role.empty()) return owned->role;
  if (rules::is_role_within(role, owned->role)) return role;
  return Error{Errc::invalid_argument,
               fmt::format("project {} belongs to role {}, not to {}; leave out --project", name,
                           owned->role, role)};
}

CliClient::CliClient(std::unique_ptr<Runtime> threads, Client client, FoundCluster cluster,
                     Duration timeout)
    : OwnedRuntime{std::move(threads)},
      Client(std::move(client)),
      cluster_(std::move(cluster)),
      timeout_(timeout) {}

}  // namespace cluster::app
