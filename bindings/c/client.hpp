// Defines the handle of a `Client`.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "bindings/c/queue.hpp"
#include "cluster/c.h"
#include "cluster/client.hpp"

namespace cluster::c {

class OpenCalls;

cluster_client* client_handle(std::shared_ptr<Queue>, Client);

// A call without JSON, which can be cancelled and ends with its handle like the others.
struct RawCall {
  Client client;
  std::function<void(Pending)> end;
};
std::int32_t start_raw_call(cluster_client*, std::uint64_t tag,
                            const std::function<void(const RawCall&)>& start);

}  // namespace cluster::c

struct cluster_client {
  std::shared_ptr<cluster::c::Queue> queue;
  cluster::Client client;
  std::shared_ptr<cluster::c::OpenCalls> calls;
};
