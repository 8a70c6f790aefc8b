// Connects the controllers of a node to agents and threads.
//
// Node thread only. The destructor waits for the threads; a change of the leader does not.
#pragma once

#include <functional>
#include <memory>

#include "base/files/workers.hpp"
#include "master/control/controller.hpp"

namespace cluster::calls {
class Connection;
}

namespace cluster::node {

class MasterSurroundings {
 public:
  explicit MasterSurroundings(master::ControllerParts);

  // Returns functions that must not be called after this object's end.
  master::Surroundings functions();

  // Features build further functions on these.
  const master::ControllerParts& parts() const { return parts_; }
  std::shared_ptr<calls::Connection> connect() const;  // To this master.
  void compute(std::function<void()> work, std::function<void()> done);

 private:
  template <class T>
  using Done = master::Surroundings::Done<T>;

  void ask_agent(admin::Envelope, Done<wire::AdminBody>);

  const master::ControllerParts parts_;
  admin::Client agents_;
  agentlib::Workers workers_;
};

}  // namespace cluster::node
