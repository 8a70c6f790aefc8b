// The default arguments of `Client` and its groups.
#pragma once

namespace cluster {

// Makes default arguments. g++ 12 would destroy a plain `{}` twice in a `co_await` expression.
template <class Options>
Options defaults_of() {
  return {};
}

}  // namespace cluster
