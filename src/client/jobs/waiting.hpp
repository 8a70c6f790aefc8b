// Lets waits for jobs and services continue while the masters cannot answer.
#pragma once

#include "client/call.hpp"

namespace cluster::calls {

// Pauses briefly if the request should be repeated after this error, and otherwise fails with it.
Op<void> pause_after(const Call&, const Error&);

}  // namespace cluster::calls
