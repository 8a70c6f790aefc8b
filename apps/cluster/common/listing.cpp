#include "listing.hpp"

#include <cstdio>
#include <string>

namespace cluster::app {

void print(const Listing& list, bool as_json) {
  const std::string text = as_json ? list.json() : list.table();
  std::fwrite(text.data(), 1, text.size(), stdout);
}

}  // namespace cluster::app
