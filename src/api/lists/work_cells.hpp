// The cells and columns that the lists of tasks, jobs and services share.
#pragma once

#include <string>

#include "api/lists/cells.hpp"
#include "cluster/listing.hpp"

namespace cluster::work_cells {

inline Cell text_or_none(const std::string& text) {
  return text.empty() ? Cell::none() : Cell(text);
}

// The columns of roles, classes and priorities. They have a heading only if some row has one.
class StandingColumns {
 public:
  void add(const auto& one) {
    has_role_ = has_role_ || (!one.role.empty() && one.role != "*");
    has_class_ = has_class_ || !one.task_class.empty();
    has_priority_ = has_priority_ || one.priority != 0;
  }
  Column role() const { return {"role", has_role_ ? "ROLE" : ""}; }
  Column task_class() const { return {"class", has_class_ ? "CLASS" : ""}; }
  Column priority() const { return {"priority", has_priority_ ? "PRIORITY" : ""}; }

 private:
  bool has_role_ = false;
  bool has_class_ = false;
  bool has_priority_ = false;
};

}  // namespace cluster::work_cells
