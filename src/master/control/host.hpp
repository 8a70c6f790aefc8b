// Runs controllers while this master leads: it creates them for each term, tells them of changes,
// and reconciles their due keys in turns. Between two turns the node thread does its other work.
//
// Node thread only.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "master/control/controller.hpp"

namespace cluster::master {

struct ControllerKind {
  std::string_view name;  // For the log.
  // Returns null if this master does not run the controller.
  std::function<std::unique_ptr<Controller>(ControllerContext&)> make;
};

// A turn ends at the first of these limits. The next one begins with the next controller.
struct TurnBudget {
  std::size_t keys_max = 200;
  Duration time_max = std::chrono::milliseconds(10);
};

class ControllerHost {
 public:
  ControllerHost(ControllerParts, Surroundings, std::vector<ControllerKind>, TurnBudget = {});
  ControllerHost(const ControllerHost&) = delete;
  ControllerHost& operator=(const ControllerHost&) = delete;
  ~ControllerHost();

  void on_report(const TaskKey&, const TaskStatus&);  // See `MasterOptions::on_report`.

  // Returns the controller of this type, or null if it does not run. Do not keep the pointer.
  template <class T>
  T* find() const {
    for (const Running& one : running_) {
      if (auto* found = dynamic_cast<T*>(one.controller.get())) return found;
    }
    return nullptr;
  }

  Metrics metrics() const;
  std::string broken_invariant() const;  // See `Controller`. It begins with the controller's name.

 private:
  struct Running {
    std::string_view name;
    std::unique_ptr<ControllerContext> context;
    std::unique_ptr<Controller> controller;
  };

  void start();
  void stop();
  void on_applied(const std::vector<ClusterEvent>&);
  void run_turn(const ControllerTurn&);
  void set_alarm();

  const ControllerParts parts_;
  const Surroundings surroundings_;
  const std::vector<ControllerKind> kinds_;
  const TurnBudget budget_;
  std::vector<Running> running_;
  std::size_t next_ = 0;  // The controller with which the next turn begins.
  Time alarm_at_ = time_never;
  std::unique_ptr<runtime::Alarm> alarm_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::master
