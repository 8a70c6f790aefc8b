// A copy with an empty directory, while it waits for a cluster. It listens on the node's port with
// the TLS of the shared secret, and tells other holders of the secret which founders it expects.
// docs/PROTOCOL.md, "Founding from a secret", says why they never found two clusters.
//
// It has a runtime of its own. One thread uses it, and its methods block.
#pragma once

#include <condition_variable>
#include <map>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "cluster/runtime.hpp"
#include "runtime/host.hpp"
#include "runtime/transport.hpp"

namespace cluster::node {

class WaitingCopy final : private runtime::SessionHandler {
 public:
  explicit WaitingCopy(const Tls&);
  WaitingCopy(const WaitingCopy&) = delete;
  WaitingCopy& operator=(const WaitingCopy&) = delete;
  ~WaitingCopy() override;

  Result<Endpoint> listen(const Endpoint&);  // Returns the endpoint with its port.

  // Names the founders. Returns false if it has just confirmed others, which then stay.
  bool expect(const std::vector<Endpoint>& founders);

  // Returns for each address why no copy waits there that expects the same founders. The code is
  // `unreachable` if nothing listens. With `confirms`, the others keep these founders for a while.
  std::vector<Result<void>> ask(const std::vector<Endpoint>&, bool confirms, Time deadline,
                                const std::stop_token&);

  // Returns true, and early, if this copy has confirmed its founders to another since the last
  // call.
  bool pause(Duration, const std::stop_token&);

 private:
  using SessionId = runtime::SessionId;

  void on_open(SessionId, const Endpoint&) override;
  void on_message(SessionId, Bytes) override;
  void on_close(SessionId, const Error& why) override;
  void note_answer(SessionId, Result<void>);

  Runtime runtime_;
  runtime::Host& host_ = runtime_.host();
  runtime::ListenerId listener_;
  std::mutex mutex_;  // Guards all below.
  std::condition_variable_any changed_;
  std::string founders_;
  Time kept_until_{};
  bool has_confirmed_ = false;
  bool confirms_ = false;
  // Each dialed session has an entry, which is empty until its answer arrives.
  std::map<SessionId, std::optional<Result<void>>> answers_;
};

}  // namespace cluster::node
