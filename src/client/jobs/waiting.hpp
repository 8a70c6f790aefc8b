// Lets waits for jobs and services continue while the masters cannot answer.
#pragma once

#include "client/call.hpp"

namespace cluster::calls {

// Pauses briefly if the request should be repeated after this error, and otherwise fails with it.
Op<void> pause_after(const Call&, const Error&);

// Waits until the state has this format, which new masters reach in their first seconds. Fails with
// `unsupported` if some masters are too old.
Op<void> await_format(Call, std::uint32_t format);

}  // namespace cluster::calls
