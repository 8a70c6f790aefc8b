#include "client/jobs/waiting.hpp"

#include <chrono>

namespace cluster::calls {

Op<void> pause_after(const Call& call, const Error& error) {
  if (error.code != Errc::no_leader && error.code != Errc::overloaded)
    return Op<void>::ready(error);
  return call.sleep(std::chrono::milliseconds(100));
}

}  // namespace cluster::calls
