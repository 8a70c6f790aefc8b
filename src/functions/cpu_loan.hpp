// Holds cpus of the node's own agent. It is a framework in the role "functions", with one idle task
// for each cpu, so the allocator, quotas and the lists of tasks treat it like any other. The
// masters remove it when its session ends. Node thread only.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <set>
#include <string>

#include "api/scheduler/client_driver.hpp"
#include "registry/work/calls/own_agent.hpp"

namespace cluster::functions {

inline constexpr const char* cannot_borrow = "cannot borrow cpus, so calls compete with tasks";

class CpuLoan {
 public:
  // `on_change` must not call this object.
  CpuLoan(runtime::Host&, work::OwnAgent, std::string name, std::function<void()> on_change);

  // Returns the cpus beyond this count, and asks for the missing ones. Call it after each change.
  void hold(std::uint32_t count);
  void renew();  // Returns one cpu and asks for it again, so that the allocator decides anew.

  std::uint32_t cpus() const { return static_cast<std::uint32_t>(holders_.size()); }
  bool is_connected() const;
  bool is_returning() const { return !returning_.empty(); }
  bool is_refused() const { return host_.now() < refused_until_; }  // It does not ask meanwhile.

 private:
  void subscribe();
  void give_back();
  void hear(const scheduler::ClientTell&);
  void on(const SchedulerOffer&);
  void on(const TaskStatus&);
  void refuse(const std::string& why);

  runtime::Host& host_;
  const work::OwnAgent agent_;
  const std::string name_;
  const std::function<void()> on_change_;
  std::unique_ptr<scheduler::ClientDriver> client_;
  std::deque<TaskId> holders_;  // The oldest comes first.
  std::set<TaskId> returning_;
  std::uint32_t wanted_ = 0;
  std::uint64_t holders_made_ = 0;
  int failures_ = 0;  // Holders that have failed in a row.
  bool is_suppressed_ = false;
  Time refused_until_ = Time::min();
};

}  // namespace cluster::functions
