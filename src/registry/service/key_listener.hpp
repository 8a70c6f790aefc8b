// Accepts clients of an embedded registry: they use the admin lane of its log's listener and send
// the same requests as to a master. Used on the node thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <set>

#include "registry/service/key_service.hpp"
#include "runtime/host.hpp"
#include "runtime/transport.hpp"

namespace cluster::registry {

struct KeyDoorOptions {
  bool serves_clients = false;
  std::size_t clients_max = 0;  // Further clients are disconnected immediately.
  KeyServiceLimits limits;
  // See `DigestWatch::read_state`.
  std::function<void(const wire::ReadSnapshot&, std::function<void(Result<Bytes>)>)> read_state;
  std::function<const std::vector<NodeId>&()>
      removed_members{};  // Their certificates are rejected.
};

class KeyListener final : private runtime::SessionHandler {
 public:
  // Accepts sessions until it is destroyed.
  KeyListener(runtime::Host&, runtime::ListenerId, const std::shared_ptr<KeyService::Core>&,
              KeyDoorOptions);
  ~KeyListener() override;
  KeyListener(const KeyListener&) = delete;
  KeyListener& operator=(const KeyListener&) = delete;

 private:
  void on_open(runtime::SessionId, const Endpoint&) override;
  void on_message(runtime::SessionId, Bytes) override;
  void on_close(runtime::SessionId, const Error&) override;
  bool is_of_member(runtime::SessionId) const;
  void answer(runtime::SessionId, std::uint64_t question, wire::AdminBody);

  runtime::Host& host_;
  const runtime::ListenerId listener_;
  const KeyDoorOptions options_;
  const Logger logger_;
  KeyService service_;
  std::set<runtime::SessionId> sessions_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::registry
