// Explains in Marathon's terms why an app waits: each agent counts as one offer. Pure.
#pragma once

#include <cstddef>

#include "adapters/marathon/reading.hpp"

namespace cluster::marathon {

struct UnusedOffers {
  std::size_t processed = 0;
  Json summary = Json::array();  // For "rejectSummaryLastOffers".
  Json offers = Json::array();   // For "lastUnusedOffers".
};
UnusedOffers unused_offers(const Reading&, const App&);

}  // namespace cluster::marathon
