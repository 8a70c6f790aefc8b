// A command's connection to a cluster. It finds the masters, owns a runtime, and sends requests.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "admin/client.hpp"
#include "cli.hpp"
#include "cluster/client.hpp"
#include "cluster/result.hpp"
#include "cluster/runtime.hpp"
#include "cluster/tls.hpp"
#include "security.hpp"
#include "wire/member_messages.hpp"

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
};

// Adds the options by which a command finds its cluster.
void add_client(CliCommand, ConnectOptions&);

struct ListOptions {
  ConnectOptions client;
  bool json = false;
};

// Adds a command that prints a list as a table or as JSON. `words` call it: "members list".
void add_list(CliCommand parent, const std::string& words, const std::string& help,
              int (*run)(const ListOptions&));

struct FoundCluster {
  std::vector<Endpoint> masters;
  Security security;
  // The socket of a node that forwards all requests. No certificates are needed then.
  std::optional<Endpoint> gate = std::nullopt;
  std::string token = {};  // Says who the user is; empty: the certificate does.
  // The directory of a cluster that `up` started; empty for others.
  std::string directory = {};
};

// Fails if `what` would pass a network in plain text.
Result<void> check_privacy(const FoundCluster&, const std::string& what);

// Returns the cluster of a node. `where` is the node's socket or the directory that contains it.
FoundCluster cluster_at(const std::string& where);

// Finds the cluster by the first of these that is given: --socket, --master, --dir,
// CLUSTER_MASTERS, or the cluster that `up` started in CLUSTER_DIR or the default directory. The
// certificates are those that the options name, else those of CLUSTER_CERTS, else those of the
// cluster that `up` started. The error `not_found` explains how to name a cluster.
Result<FoundCluster> find_cluster(const ConnectOptions&);

// A base class, because the runtime must outlive the `Client`.
struct OwnedRuntime {
  Runtime runtime_;
};

class CliClient : private OwnedRuntime, public Client {
 public:
  // Does not connect yet.
  static Result<std::unique_ptr<CliClient>> open(const ConnectOptions&);
  CliClient(FoundCluster, Duration timeout);

  // Waits for the operation. If it takes a second longer than `quiet`, a line on standard error
  // says once what the command waits for.
  template <class T>
  Result<T> await_leader(Op<T> op, Duration timeout, Duration quiet = {}) {
    set_notice(timeout, quiet);
    auto result = op.get();
    end_notice();
    return result;
  }
  // Asks the leader and waits for its answer in the same way.
  Result<wire::AdminBody> ask_any(wire::AdminBody request) {
    return ask_any(std::move(request), timeout_);
  }
  Result<wire::AdminBody> ask_any(wire::AdminBody request, Duration timeout);
  template <class Answer>
  Result<Answer> ask(wire::AdminBody request) {
    return cluster::admin::expect<Answer>(ask_any(std::move(request)));
  }

  const std::vector<Endpoint>& masters() const { return cluster_.masters; }
  const FoundCluster& found() const { return cluster_; }
  cluster::admin::Client& admin() { return admin_; }
  Runtime& runtime() { return runtime_; }
  runtime::Host& host() { return runtime_.host(); }
  Duration timeout() const { return timeout_; }

 private:
  void set_notice(Duration timeout, Duration quiet);
  void end_notice();

  FoundCluster cluster_;
  Duration timeout_;
  bool has_said_ = false;  // Used only on the node thread.
  std::unique_ptr<runtime::Alarm> notice_;
  cluster::admin::Client admin_;
};

// Sends a request that masters support only some seconds after all of them run this version.
// Repeats it until they do, or until the client's timeout.
Result<wire::AdminBody> ask_any_when_able(CliClient&, const wire::AdminBody& request);
template <class Answer>
Result<Answer> ask_when_able(CliClient& client, const wire::AdminBody& request) {
  return cluster::admin::expect<Answer>(ask_any_when_able(client, request));
}

// Asks the node in this directory for its status, through its socket. None if it does not answer.
std::optional<NodeStatus> ask_node(const std::string& directory, Duration timeout);

// Asks each of these masters for its status. Those that do not answer are `unreachable`.
std::vector<Result<wire::MasterStatus>> ask_all_masters(CliClient&, Duration timeout);
// Asks all members of the cluster to which any of the named masters belongs. If there are other
// members than the client knows, the client is replaced by one that knows them all.
std::vector<Result<wire::MasterStatus>> ask_all_members(std::unique_ptr<CliClient>&,
                                                        Duration timeout);
// Returns the status of the leader with the highest term, or null if no answer comes from a leader.
const wire::MasterStatus* leader_of(const std::vector<Result<wire::MasterStatus>>&);
// Explain why no master leads: too few of them answer, or an election is in progress.
bool is_majority(std::size_t answering, std::size_t masters);
std::string no_leader_text(std::size_t answering, std::size_t masters);

}  // namespace cluster::app
