// Defines the handles of `Functions` and of a running call.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <unordered_map>

#include "bindings/c/queue.hpp"
#include "cluster/c.h"
#include "cluster/foreign_functions.hpp"

namespace cluster::c {
class ProcessEvents;
}

struct cluster_functions {
  struct Held {
    cluster::ForeignFuture future;
    cluster::ForeignValue loaded{};
  };

  const std::shared_ptr<cluster::c::Queue> queue;
  const cluster::ForeignFunctions foreign;
  cluster_work* const work;
  std::mutex mutex{};  // Guards the rest.
  std::unordered_map<std::uint64_t, Held> futures{};
  std::uint64_t numbers = 0;
  std::shared_ptr<cluster::c::ProcessEvents> process_events{};
};

struct cluster_run {
  const std::shared_ptr<cluster::c::Queue> queue;
  const cluster::Call& call;
  cluster::ForeignActor* const actor;
  std::string result{};
  std::string failure{};
  std::optional<std::stop_callback<std::function<void()>>> on_cancel{};
};
