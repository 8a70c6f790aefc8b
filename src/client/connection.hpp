// The part that all copies of a `Client` share: the way to the cluster, and its own end.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <vector>

#include "api/admin/client.hpp"
#include "cluster/client/options.hpp"
#include "runtime/inner_host.hpp"

namespace cluster::calls {

// Carries requests to the cluster. It is used and destroyed on the node thread.
class Backend {
 public:
  virtual ~Backend() = default;
  // The result must be delivered on the node thread, with a `wire::Failure` as its error.
  virtual Op<wire::AdminBody> send(admin::Envelope) = 0;
  virtual std::vector<Endpoint> masters() const = 0;
  virtual std::optional<Endpoint> socket() const { return std::nullopt; }
};

class Connection : public std::enable_shared_from_this<Connection> {
 public:
  // Gets a host that delivers on the node thread.
  using MakeBackend = std::function<std::unique_ptr<Backend>(runtime::Host&)>;

  // `outer` is the host of the user's runtime.
  Connection(runtime::Host& outer, ClientOptions, const MakeBackend&, bool is_literal = false);

  // Ends all calls with `closed`. The runtime's threads run until then. Any thread may call.
  void close();
  std::stop_token closing() const { return closing_.get_token(); }

  runtime::Host& outer() const { return outer_; }
  runtime::Host& host() { return inner_; }
  const ClientOptions& options() const { return options_; }

  bool is_literal() const { return is_literal_; }  // See `Call::is_literal`.

  // These are for the node thread.
  Backend* backend() const { return backend_.get(); }  // Null after `close`.
  // Runs `work` on a new thread, for which the runtime's destructor waits.
  void run_on_thread(std::function<Result<void>()> work, Promise<void>);
  std::shared_ptr<void>& exec_sessions() { return exec_sessions_; }
  // The newest format of the state that a master has reported.
  std::atomic<std::uint32_t>& format() { return format_; }
  // True until a master has shown a supported release. A node's own clients need no such check.
  std::atomic<bool>& must_check_release() { return must_check_release_; }

 private:
  runtime::Host& outer_;
  runtime::HostHold hold_ = outer_.hold();
  runtime::InnerHost inner_;
  const ClientOptions options_;
  const bool is_literal_;
  std::unique_ptr<Backend> backend_;
  std::shared_ptr<void> exec_sessions_;
  std::stop_source closing_;
  std::atomic<std::size_t> threads_ = 0;
  std::atomic<std::uint32_t> format_ = 0;
  std::atomic<bool> must_check_release_ = false;
};

}  // namespace cluster::calls
