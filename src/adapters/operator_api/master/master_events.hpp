// The event stream of Mesos' operator API: the state when the client subscribed, and what changed
// since then. Used only on the node thread.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "adapters/operator_api/api_request.hpp"
#include "adapters/operator_api/master/cluster_reader.hpp"
#include "master/replica/driver.hpp"
#include "master/state/access_control.hpp"
#include "node/gateway/http.hpp"
#include "runtime/host.hpp"
#include "schema/mesos/master.pb.h"

namespace cluster::gateway {

class MasterEvents {
 public:
  // All three must outlive this object.
  MasterEvents(runtime::Host&, registry::RegistryDriver&, ClusterReader&);

  // The stream has what the rights show, and ends when they change.
  void subscribe(const AnswerFormat&, const registry::CallerRights&, std::shared_ptr<HttpStream>);
  // An agent reported this status of a living task.
  void on_report(const TaskKey&, const TaskStatus&);
  // This master has stopped leading.
  void close_all();
  std::size_t subscribers() const { return subscribers_.size(); }

 private:
  using Record = std::shared_ptr<const std::string>;
  struct Subscriber {
    std::uint64_t id = 0;
    mesos::Format format{};
    std::shared_ptr<HttpStream> stream;
    // Events since its request, with the positions of their log entries. They are sent after the
    // state, unless that includes them.
    std::vector<std::pair<Position, Record>> held{};
    bool has_state = false;
    bool sees_all = false;  // Only these subscribers share the chunks of their group.
    registry::CallerRights rights{};
  };

  void evict_subscriber();
  void end_outdated_streams();
  void on_applied(Position, const std::vector<ClusterEvent>&);
  void on_event(Position, const ClusterEvent&);
  void on_task(Position, const TaskKey&);
  void on_agent(Position, const AgentId&);
  void on_framework(Position, const FrameworkId&);
  // Events that come while others are being written are written together afterwards, because most
  // of the work for many subscribers is a system call for each. Every event is still a chunk of its
  // own. `subject` names the task or the framework that a subscriber must see; empty: none.
  void send(Position, const mesos::master::Event&, const TaskKey& subject = {});
  // Subscribers are written to in groups that take turns. So each gets all events up to its group's
  // turn, and none waits until all others have the earlier ones.
  struct Group {
    // By format, for subscribers with the state.
    std::array<std::vector<std::string>, 2> unwritten;
    std::size_t writes = 0;  // Writes of earlier events that are not complete.
  };
  void flush();
  void flush(Group&);
  void send_status(Position, const TaskKey&, const TaskStatus&);
  void on_state(std::uint64_t id, Position at, std::string record);
  void beat();
  void drop(std::uint64_t id);

  runtime::Host& host_;
  registry::RegistryDriver& registry_;
  ClusterReader& reader_;
  std::vector<Subscriber> subscribers_;  // The oldest first.
  std::array<Group, 4> groups_;          // A subscriber's id decides its group.
  std::uint64_t last_id_ = 0;
  // Subscribers know these. They are kept only while there are subscribers.
  std::set<AgentId> agents_;
  std::set<FrameworkId> frameworks_;
  std::unique_ptr<runtime::Alarm> alarm_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::gateway
