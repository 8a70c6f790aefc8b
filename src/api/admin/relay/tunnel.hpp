// A client's connection to an agent through the leading master. If that master dies or hangs, the
// connection is resumed through the next one, and its user notices only a delay. Node thread only.
#pragma once

#include <memory>
#include <set>

#include "api/admin/relay/channel.hpp"
#include "runtime/host.hpp"
#include "runtime/leader_finder.hpp"
#include "runtime/transport.hpp"

namespace cluster::relay {

using runtime::SessionId;

class Tunnel final : private runtime::SessionHandler {
 public:
  // Each function may destroy the tunnel, and `on_tunnel_close` must.
  class Observer {
   public:
    virtual ~Observer() = default;
    virtual void on_tunnel_open() = 0;
    virtual void on_tunnel_message(Bytes) = 0;
    virtual void on_tunnel_close(const Error& why) = 0;
  };

  // Starts connecting. The finder has a candidate. The references must outlive this.
  Tunnel(runtime::Host&, runtime::LeaderFinder&, AgentId, Observer&);
  Tunnel(const Tunnel&) = delete;
  Tunnel& operator=(const Tunnel&) = delete;
  ~Tunnel() override;

  void send(const Bytes& message);

 private:
  enum class State { pausing, dialing, forwarding, joining, open };

  void on_open(SessionId, const Endpoint&) override;
  void on_message(SessionId, Bytes bytes) override;
  void on_close(SessionId, const Error& why) override;
  void on_response(const Message&);  // To `Connect`.
  void on_alarm();
  void dial();
  void join();
  void lose_master(const Error& why);
  void retry(Duration pause, const Error& why);
  void flush();

  runtime::Host& host_;
  runtime::LeaderFinder& finder_;
  Observer& observer_;
  Connect request_;
  Channel channel_;
  State state_ = State::pausing;
  Endpoint master_;
  bool is_detour_ = false;  // `session_` is with a follower, which forwards it to `master_`.
  SessionId session_;
  // The session with a master that hangs. Closing it early could make that master end the channel.
  SessionId abandoned_;
  std::set<Endpoint> failed_masters_;
  Time give_up_at_;
  int silent_ticks_ = 0;
  std::unique_ptr<runtime::Alarm> alarm_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::relay
