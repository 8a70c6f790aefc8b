// The agents of a view, as a list that can be filtered and sorted without making a row for each
// agent. Only the simple fields can be read in this way.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "base/text/json_writer.hpp"
#include "master/operator/queries/agents_of_view.hpp"
#include "node/gateway/web/lists/selection.hpp"

namespace cluster::gateway {

class AgentList {
 public:
  // `columns` are those of `operators::list_of`. The view must outlive this object.
  AgentList(const operators::View&, const registry::CallerRights&,
            const std::vector<std::string_view>& columns);

  // True if the selection needs only fields that can be read.
  bool can_choose(const Selection&) const;
  // True if the rows that the selection wants have only such fields.
  bool can_write(const Selection&) const;

  std::size_t size() const { return agents_.all().size(); }
  FieldValue read(std::size_t agent, std::size_t column) const;
  void write(JsonWriter&, std::size_t agent, const Selection&) const;  // The wanted fields.
  wire::AgentRow row(std::size_t agent) const { return agents_.row(agents_.all()[agent]); }

 private:
  using Read = FieldValue (*)(const operators::AgentOfView&);
  static Read reader_of(std::string_view column);  // Null: there is none.

  const std::vector<std::string_view>& columns_;
  std::vector<Read> readers_;  // For each column.
  const operators::AgentsOfView agents_;
};

}  // namespace cluster::gateway
