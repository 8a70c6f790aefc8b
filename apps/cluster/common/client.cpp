#include "client.hpp"

#include <fmt/format.h>

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <set>
#include <thread>

#include "base/endpoint.hpp"
#include "base/text/text_encoding.hpp"
#include "input_file.hpp"
#include "local_cluster.hpp"
#include "node/admin_socket.hpp"
#include "security.hpp"
#include "shell_word.hpp"
#include "text.hpp"
#include "wire/service_messages.hpp"
#include "wire/task_messages.hpp"

namespace cluster::app {
namespace {

// After this time, the user is told what the command waits for.
constexpr Duration quiet_max = std::chrono::seconds(1);

std::string variable(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : value;
}

Result<Security> security_for(const SecurityOptions& options) {
  auto named = named_security(options);
  if (!named || !std::holds_alternative<std::monostate>(*named)) return named;
  SecurityOptions by_variable{.directory = variable("CLUSTER_CERTS")};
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
    named = variable("CLUSTER_TOKEN");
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
  return FoundCluster{.masters = *std::move(endpoints), .security = *std::move(security)};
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

}  // namespace

void add_client(CliCommand command, ConnectOptions& options) {
  const CliOption masters =
      command
          .option("-m,--master,--masters", options.masters,
                  "HOST:PORT of one or more masters, separated by commas, or unix:PATH; default: "
                  "--dir, else CLUSTER_MASTERS")
          .under("Which cluster");
  command
      .option("--socket", options.socket,
              "Directory of a node on this machine that runs as the same user, or the socket in "
              "it; needs no certificates")
      .under("Which cluster")
      .excludes(masters);
  command
      .option("--dir", options.directory,
              "Directory of a cluster that `up` started; default: CLUSTER_DIR, else "
              "~/.local/state/cluster")
      .under("Which cluster");
  command.duration("--timeout", options.timeout, "How long to look for a leader that answers")
      .under("Which cluster");
  command
      .option("--token", options.token,
              "Who you are: a token of `cluster tokens make`, or a file with it; default: "
              "CLUSTER_TOKEN, else the certificate says it")
      .under("Security");
  add_security(command, options.security,
               "; default: CLUSTER_CERTS, else those of the cluster that `up` started");
}

void add_list(CliCommand parent, const std::string& words, const std::string& help,
              int (*run)(const ListOptions&)) {
  const auto options = std::make_shared<ListOptions>();
  const CliCommand command = parent.add(words.substr(words.rfind(' ') + 1), help,
                                        [options, run] { return run(*options); });
  command.flag("--json", options->json, "An array of objects instead of a table");
  add_client(command, options->client);
  command.footer(fmt::format("Examples:\n  cluster {0}\n  cluster {0} --json\n", words));
}

FoundCluster cluster_at(const std::string& where) {
  // The path is made absolute, because the node that receives it runs in another directory.
  std::error_code ignored;
  const std::string path = std::filesystem::absolute(where, ignored).string();
  const bool is_directory = std::filesystem::is_directory(path, ignored);
  const Endpoint gate = unix_endpoint(is_directory ? node::socket_in(path) : path);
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
  if (!options.masters.empty()) {
    return named_cluster("--master", options.masters, options.security);
  }
  std::string named = variable("CLUSTER_MASTERS");
  if (options.directory.empty() && !named.empty()) {
    return named_cluster("CLUSTER_MASTERS", named, options.security);
  }
  std::string directory = chosen_directory(options.directory);
  auto cluster = load_local_cluster(directory);
  if (!cluster) return std::move(cluster).error();
  if (!*cluster) {
    return Error{Errc::not_found, "no cluster found in " + directory +
                                      "; start one with `cluster up`, or name its masters with "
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
                      .directory = directory};
}

Result<std::unique_ptr<CliClient>> CliClient::open(const ConnectOptions& options) {
  auto cluster = find_cluster(options);
  if (!cluster) return std::move(cluster).error();
  auto token = token_of(options);
  if (!token) return std::move(token).error();
  cluster->token = *std::move(token);
  if (!cluster->token.empty()) {
    if (auto checked = check_privacy(*cluster, "the token"); !checked) return checked.error();
  }
  return std::make_unique<CliClient>(*std::move(cluster), options.timeout);
}

CliClient::CliClient(FoundCluster cluster, Duration timeout)
    : cluster_(std::move(cluster)),
      timeout_(timeout),
      runtime_(Runtime::threads({.security = cluster_.security, .deliver_on_node_thread = true})),
      admin_(runtime_.host(), cluster_.masters, cluster_.gate, cluster_.token) {}

Result<wire::AdminBody> CliClient::ask_any(wire::AdminBody request, Duration timeout) {
  Duration quiet{};
  if (auto* get_job = request.get_if<wire::GetJob>()) quiet = get_job->wait;
  if (auto* services = request.get_if<wire::GetServices>()) quiet = services->wait;
  return await_leader(admin_.ask(std::move(request), timeout), timeout, quiet);
}

void CliClient::set_notice(Duration timeout, Duration quiet) {
  runtime::run_on_node(host(), [&] {
    notice_ = host().make_alarm([this, timeout] {
      if (std::exchange(has_said_, true)) return;
      std::string known;
      for (const auto& master : masters()) known += (known.empty() ? "" : ", ") + to_string(master);
      complain(fmt::format("waiting for a master that leads (known: {}){}{}", known,
                           timeout > Duration{} ? ", at most " + to_text(timeout) : "",
                           restart_hint(cluster_.directory)));
    });
    notice_->set(host().now() + quiet_max + quiet);
  });
}

void CliClient::end_notice() {
  runtime::run_on_node(host(), [this] { notice_.reset(); });
}

Result<wire::AdminBody> ask_any_when_able(CliClient& client, const wire::AdminBody& request) {
  const auto deadline = std::chrono::steady_clock::now() + client.timeout();
  while (true) {
    auto answer = client.ask_any(request);
    const auto* failure = answer ? answer->get_if<wire::Failure>() : nullptr;
    const Error* why = failure != nullptr ? &failure->error : answer ? nullptr : &answer.error();
    const bool is_early = why != nullptr && why->code == Errc::unsupported;
    if (!is_early || std::chrono::steady_clock::now() >= deadline) return answer;
    std::this_thread::sleep_for(std::chrono::milliseconds(200));
  }
}

std::optional<NodeStatus> ask_node(const std::string& directory, Duration timeout) {
  CliClient client(cluster_at(directory), timeout);
  auto answer = admin::expect<wire::NodeAnswer>(
      client.admin().ask_at(client.masters().front(), wire::GetNode{}, timeout).get());
  if (!answer) return std::nullopt;
  return std::move(answer->status);
}

std::vector<Result<wire::MasterStatus>> ask_all_masters(CliClient& client, Duration timeout) {
  std::vector<Op<wire::AdminBody>> asked;
  for (const Endpoint& master : client.masters()) {
    asked.push_back(client.admin().ask_at(master, wire::GetStatus{}, timeout));
  }
  std::vector<Result<wire::MasterStatus>> answers;
  for (auto& op : asked) answers.push_back(admin::expect<wire::MasterStatus>(op.get()));
  return answers;
}

std::vector<Result<wire::MasterStatus>> ask_all_members(std::unique_ptr<CliClient>& client,
                                                        Duration timeout) {
  auto answers = ask_all_masters(*client, timeout);
  std::set<Endpoint> asked(client->masters().begin(), client->masters().end());
  for (const auto& answer : answers) {
    if (!answer || answer->members.empty()) continue;
    std::vector<Endpoint> all;
    for (const auto& member : answer->members) all.push_back(member.endpoint);
    if (asked == std::set<Endpoint>(all.begin(), all.end())) break;
    FoundCluster found = client->found();
    found.masters = std::move(all);
    client = std::make_unique<CliClient>(std::move(found), client->timeout());
    return ask_all_masters(*client, timeout);
  }
  return answers;
}

bool is_majority(std::size_t answering, std::size_t masters) { return answering > masters / 2; }

std::string no_leader_text(std::size_t answering, std::size_t masters) {
  std::string of = fmt::format("{} of {} {}", answering, count_of(masters, "master"),
                               answering == 1 ? "answers" : "answer");
  if (answering == 0) return "no master answers";
  if (is_majority(answering, masters)) return of + ", enough to elect one, but none leads yet";
  return fmt::format("no master leads: {}, and {} are needed", of, masters / 2 + 1);
}

const wire::MasterStatus* leader_of(const std::vector<Result<wire::MasterStatus>>& answers) {
  const wire::MasterStatus* leader = nullptr;
  for (const auto& answer : answers) {
    if (!answer || !answer->leader || answer->leader != answer->self) continue;
    if (leader == nullptr || answer->term > leader->term) leader = &*answer;
  }
  return leader;
}

}  // namespace cluster::app
