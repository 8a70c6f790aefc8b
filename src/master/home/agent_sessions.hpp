// Gives a master's driver the sessions of agents, whether they are connected to this master or to
// another. It drives both ends of the uplinks, and paces what agents send. Node thread only.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <unordered_map>

#include "cluster/metrics.hpp"
#include "master/agent_inbox.hpp"
#include "master/home/home_core.hpp"
#include "master/home/uplinks_core.hpp"
#include "master/session_peer.hpp"

namespace cluster::master {

SessionPeer session_peer_of(const runtime::PeerIdentity&, const Endpoint& from);

class AgentSessions {
 public:
  using SessionId = runtime::SessionId;
  struct Owner {
    std::function<MastersView()> view;
    std::function<void(Callback)> run;  // The following three are called only through this.
    std::function<void(SessionId, SessionPeer)> on_open;
    std::function<void(SessionId, const Bytes&)> on_message;
    std::function<void(SessionId)> on_close;
  };

  AgentSessions(runtime::Host&, runtime::ListenerId, const HomeOptions&, Owner);
  AgentSessions(const AgentSessions&) = delete;
  AgentSessions& operator=(const AgentSessions&) = delete;
  ~AgentSessions();

  void serve();
  // Call it when the leader changes, after a core starts, and before it redirects its sessions.
  void refresh();

  // These two ignore sessions that this master has taken over as their home.
  void send(SessionId, Bytes message);
  void close(SessionId);
  // An agent that accepts a home wants to register. Returns true if the home has taken the session
  // over; otherwise the owner serves or redirects it.
  bool offer_home(SessionId);

  std::size_t backlog() const { return inbox_.size(); }
  Metrics metrics() const;

 private:
  struct Handler final : runtime::SessionHandler {
    Handler(AgentSessions& its_owner, runtime::Lane its_lane) : owner(its_owner), lane(its_lane) {}
    void on_open(SessionId, const Endpoint& peer) override;
    void on_message(SessionId, Bytes message) override;
    void on_close(SessionId, const Error& why) override;
    AgentSessions& owner;
    const runtime::Lane lane;
  };

  void on_agent_open(SessionId, runtime::Lane, const Endpoint& peer);
  void on_agent_message(SessionId, Bytes message);
  void on_agent_close(SessionId);
  void on_uplink_open(SessionId, const Endpoint& peer);
  void on_uplink_message(SessionId, const Bytes& message);
  void on_uplink_close(SessionId, const Error& why);
  void on_tick();

  template <class Input>
  void feed_home(Input);
  template <class Input>
  void feed_uplinks(Input);
  void dial_uplink();
  void close_uplink();
  void schedule();
  void flush();
  bool has_room(SessionId uplink) const;

  void enqueue(UplinkEffects::Event);
  void take_later();
  void invite();

  runtime::Host& host_;
  const runtime::ListenerId listener_;
  const HomeOptions options_;
  const Owner owner_;
  Handler agent_lane_{*this, runtime::Lane::agent};
  Handler standby_lane_{*this, runtime::Lane::standby};
  Handler uplink_lane_{*this, runtime::Lane::uplink};

  MastersView view_;
  HomeCore home_{options_};
  UplinksCore uplinks_{options_};
  SessionId uplink_;                                   // That of `home_`.
  std::unordered_map<SessionId, Endpoint> newcomers_;  // `home_` does not know these connections.
  AgentInbox inbox_;
  bool is_taking_ = false;
  bool is_flush_due_ = false;
  bool is_ticking_ = false;
  std::unique_ptr<runtime::Alarm> tick_alarm_;
  std::unique_ptr<runtime::Alarm> flush_alarm_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::master
