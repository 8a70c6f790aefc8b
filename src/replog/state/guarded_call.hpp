// Calls an application's code, which may throw.
#pragma once

#include <exception>
#include <string>
#include <utility>

#include "cluster/result.hpp"

namespace cluster::replog {

// Returns the `Result` of `call()`, or an error for its exception.
template <class F>
auto guarded_call(F call) -> decltype(call()) {
  try {
    return call();
  } catch (const Exception& thrown) {
    return thrown.error();
  } catch (const std::exception& thrown) {
    return Error{Errc::failed, std::string("exception: ") + thrown.what()};
  } catch (...) {
    if (!std::current_exception()) throw;  // Not a C++ exception: the thread is exiting.
    return Error{Errc::failed, "exception of an unknown type"};
  }
}

// Adds to an error of the state what it was asked to do.
inline Error state_error(const std::string& action, Error why) {
  why.context = "the state failed to " + action + ": " + why.context;
  return why;
}

}  // namespace cluster::replog
