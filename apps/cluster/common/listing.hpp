// Prints a list as an aligned table for people or as JSON for programs.
#pragma once

#include <utility>

#include "operator/json/object_json.hpp"
#include "operator/lists/listing.hpp"

namespace cluster::app {

using operators::Cell;
using operators::Column;

class Listing : public operators::Listing {
 public:
  using operators::Listing::Listing;
  explicit Listing(operators::Listing list) : operators::Listing(std::move(list)) {}

  void print(bool as_json) const;
};

}  // namespace cluster::app
