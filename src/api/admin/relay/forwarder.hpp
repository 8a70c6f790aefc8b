// Passes sessions of the relay lane on to the leader, unread. They belong to agents or clients that
// reach only this master. Node thread only.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <optional>

#include "api/admin/relay/messages.hpp"
#include "runtime/transport.hpp"

namespace cluster::relay {

// Only a sender that ignores the window exceeds this, even with the headers of small messages.
inline constexpr std::size_t hub_queue_max = 2 * window_size;

struct ForwardedSession {
  Endpoint leader;
  Bytes introduction;      // The leader gets this message first.
  bool has_window = true;  // False: only the transport limits what is queued.
  std::shared_ptr<void> share{};
};

class Forwarder final : public runtime::SessionHandler {
 public:
  explicit Forwarder(runtime::Transport& transport) : transport_(transport) {}
  Forwarder(const Forwarder&) = delete;
  Forwarder& operator=(const Forwarder&) = delete;
  ~Forwarder() override;

  // The caller passes the further events of the session to this object, while it `has` the session.
  void attach(runtime::SessionId, const ForwardedSession&);
  bool has(runtime::SessionId id) const { return ends_.contains(id); }
  std::size_t connections() const { return ends_.size() / 2; }
  void close_all_but(const std::optional<Endpoint>& leader);

  void on_open(runtime::SessionId, const Endpoint& peer) override;
  void on_message(runtime::SessionId, Bytes message) override;
  void on_close(runtime::SessionId, const Error& why) override;

 private:
  struct End {
    runtime::SessionId partner;
    ForwardedSession of;
    bool is_introduced = false;
  };

  void close_both(runtime::SessionId);

  runtime::Transport& transport_;
  std::map<runtime::SessionId, End> ends_;
};

}  // namespace cluster::relay
