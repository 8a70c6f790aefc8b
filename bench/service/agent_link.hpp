// Connects one simulated agent to the masters with the classes, and so with the timeouts, of a real
// agent. Used on the runtime's thread.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "agentlib/master_connection.hpp"
#include "agentlib/master_link.hpp"

namespace bench {

using namespace cluster;

class AgentLink {
 public:
  struct Observers {
    std::function<wire::RegisterAgentRequest()> describe;
    std::function<void(const wire::AgentMessage&)> on_message;
    std::function<void(bool is_registered)> on_registration;  // Called at each change.
    std::function<void(const Endpoint&)> on_home;             // It may be the same as before.
  };

  AgentLink(runtime::Host&, const std::vector<Endpoint>& masters, Observers);

  void send(const wire::AgentMessage& message) { connection_.send(wire::encode(message)); }
  bool is_registered() const { return link_.is_registered(); }

 private:
  agentlib::MasterConnection::Observers connection_observers();
  void on_open();
  void on_message(const Bytes&);
  void on_alarm();
  void perform(const agentlib::Effects&);  // Follows each input of `link_`.

  runtime::Host& host_;
  const Observers observers_;
  agentlib::MasterLink link_;
  agentlib::MasterConnection connection_;
  const std::unique_ptr<runtime::Alarm> alarm_;
  Time wakes_at_ = time_never;
  bool was_registered_ = false;
};

}  // namespace bench
