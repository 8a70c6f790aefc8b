// A command's connection to a cluster. It finds the masters, owns a runtime, and sends requests.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cli.hpp"
#include "cluster/client.hpp"
#include "cluster/result.hpp"
#include "cluster/runtime.hpp"
#include "cluster/tls.hpp"
#include "security.hpp"

namespace cluster::app {

// How a command finds its cluster.
struct ConnectOptions {
  SecurityOptions security;
  std::string masters;  // HOST:PORT,... or unix:PATH. Default: CLUSTER_MASTERS.
  std::string socket;   // A node's directory, or the socket in it.
  // The directory of `up`. Default: CLUSTER_DIR, else the user's state directory.
  std::string directory;
  Duration timeout = std::chrono::seconds(15);
  std::string token;  // A token or a file with one. Default: CLUSTER_TOKEN.
  std::string context;
  std::string project;                   // Default: CLUSTER_PROJECT.
  bool defaults_to_own_project = false;  // Without a project, `open` asks for the user's only one.
};

// Adds the options by which a command finds its cluster. It rejects `--project` unless
// project_option.cpp lists it.
void add_client(CliCommand, ConnectOptions&);

// Adds `--idempotency-key`, and `--expect-revision` if the changed object has a revision.
void add_change_options(CliCommand, ChangeOptions&, bool has_revision = true);

struct ListOptions {
  ConnectOptions client;
  bool json = false;
};

// Adds a command that prints a list as a table or as JSON. `words` call it: "members list".
// A single word also gets the command `list`.
CliCommand add_list(CliCommand parent, const std::string& words, const std::string& help,
                    int (*run)(const ListOptions&));

struct FoundCluster {
  std::vector<Endpoint> masters;
  Security security;
  // The socket of a node that forwards all requests. No certificates are needed then.
  std::optional<Endpoint> gate = std::nullopt;
  std::string token = {};  // Says who the user is; empty: the certificate does.
  // The directory of a cluster that `up` started; empty for others.
  std::string directory = {};
  std::string project = {};       // The scope of the client; empty: none.
  std::string token_file = {};    // It has the token of this task, which the agent renews.
  std::string context = {};       // The certificate is that of this saved context.
  std::string certificates = {};  // This folder has the certificate, unless the options name one.
};

// Fails if `what` would pass a network in plain text.
Result<void> check_privacy(const FoundCluster&, const std::string& what);

// Returns the cluster of a node. `where` is the node's socket or the directory that contains it.
FoundCluster cluster_at(const std::string& where);

// Finds the cluster by the first of these that exists: --socket, --master, --context, --dir,
// CLUSTER_MASTERS, the default context, the cluster of `up`, this machine's node. Named masters
// need the certificates of the options, a named context or CLUSTER_CERTS. The error `not_found`
// explains how to name a cluster.
Result<FoundCluster> find_cluster(const ConnectOptions&);

// Returns the line that says which masters a command waits for.
std::string waiting_notice(const FoundCluster&, Duration timeout);

// Adds to an error `not_found` that other projects have something with this name, if they do.
Error with_project_hint(const Client&, const std::string& name, Error);

// A base class, because the runtime must outlive the `Client`.
struct OwnedRuntime {
  std::unique_ptr<Runtime> runtime_;
};

// If a call waits a second for a leader, a line on standard error says so, once. Continuations run
// on the node thread.
class CliClient : private OwnedRuntime, public Client {
 public:
  // These do not connect yet, except for `defaults_to_own_project`.
  static Result<std::unique_ptr<CliClient>> open(const ConnectOptions&);
  static Result<std::unique_ptr<CliClient>> open(FoundCluster, Duration timeout,
                                                 bool is_quiet = false, LogSink* sink = nullptr);
  // Logs to `sink`, which must outlive the client, instead of printing that line.
  static Result<std::unique_ptr<CliClient>> open_for_daemon(const ConnectOptions&, LogSink& sink);

  const FoundCluster& found() const { return cluster_; }
  Runtime& runtime() { return *runtime_; }
  Duration timeout() const { return timeout_; }
  // Calls `resolve_name`, and says on standard error if it has chosen a project. An empty name
  // stays empty. Only for commands that change nothing.
  Result<std::string> name_to_read(const std::string& name) const;
  // Returns the role that a list is limited to: `role`, or else that of the project `name`. Both
  // may be empty.
  Result<std::string> role_to_list(const std::string& role, const std::string& name) const;

 private:
  CliClient(std::unique_ptr<Runtime>, Client, FoundCluster, Duration timeout);

  FoundCluster cluster_;
  Duration timeout_;
};

}  // namespace cluster::app
